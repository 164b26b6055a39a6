"""The slow and audit logs of real members, read as `galera-swarm logs` does."""

import re
from collections.abc import Callable, Iterator
from contextlib import closing, nullcontext
from types import SimpleNamespace
from typing import Any, cast

import pytest

from galera_swarm.cli.operations.shell import logs
from galera_swarm.settings.logs import server_options
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from providers.galera.accounts import password_hash
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import Agents
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.declared_user import App
from tests.e2e.galera_service.members import NOTES, Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

Read = Callable[[int, str], str]
LIMIT = 2_000_000
#: Logs every statement, so that a password in any of ours would show.
EVERYTHING = f"""[mysqld]
long_query_time = 0
server_audit_events = CONNECT,QUERY
server_audit_file_rotate_size = {LIMIT}
server_audit_file_rotations = 2
"""
OPTIONS = EVERYTHING + server_options(
    Database.model_validate({"myCnf": EVERYTHING, "slowLog": True, "auditLog": True})
)


@pytest.fixture(scope="module", params=["mariadb:10.11", "mariadb:11.8"])
def pair(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(request.param)
    limits = [f"slow_log_limit={LIMIT}", "slow_log_interval=1"]
    made = Members(scratch=tmp_path_factory.mktemp("logs"), image=request.param, settings=limits)
    (made.scratch / "user.cnf").write_text(OPTIONS)
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        for n in (1, 2):
            await_slow_log(members, n)
        yield members


def await_slow_log(members: Members, n: int, name: str = "slow.log") -> None:
    eventually(name, lambda: members.inside(n, f"cat {NOTES}/slow-log", check=False).endswith(name))


@pytest.fixture
def read(pair: Members, monkeypatch: pytest.MonkeyPatch, capfdbinary: pytest.CaptureFixture[bytes]) -> Read:
    """Read a member's logs. This machine takes the place of the members' server."""
    fake_host = SimpleNamespace(
        name="db-1",
        members={f"galera-{n}": pair.name(n) for n in (1, 2)},
        openssh=lambda script: nullcontext(["setsid", "--wait", "sh", "-c", script]),
    )
    monkeypatch.setattr(logs, "hosts", lambda _: {"db-1": fake_host})

    def read(n: int, kind: str) -> str:
        status = logs.show_server_log(cast("Any", {}), f"galera-{n}", kind, follow=False)
        printed = capfdbinary.readouterr()
        assert status == 0, printed.err
        return printed.out.decode(errors="replace")

    return read


def test_our_statements_leave_no_password(pair: Members, read: Read, monkeypatch: pytest.MonkeyPatch) -> None:
    App(pair, monkeypatch, 1).declare("the-new-word", previous_password="the-old-word")
    assert re.search(r",root,[\d.:]+,.*ALTER USER .*app", read(1, "audit"))
    words = ["the-new-word", "the-old-word", "monitor-word", "r für 100"]
    for n, kind in ((1, "audit"), (2, "audit"), (1, "slow"), (2, "slow")):
        # No setting keeps an applier's statements, which hold hashes, out of the slow log.
        secrets = words if (n, kind) == (2, "slow") else [*words, *map(password_hash, words)]
        assert [
            line for line in read(n, kind).splitlines() if any(secret in line for secret in secrets)
        ] == []


def test_logs_survive_a_new_container_and_an_sst_and_stay_on_their_member(pair: Members, read: Read) -> None:
    for n in (1, 2):
        pair.sql(n, f"SELECT 'asked of {n}'")
    pair.stop(2)
    assert "asked of 2" in read(2, "slow")
    null = "00000000-0000-0000-0000-000000000000"
    pair.in_volume(
        2, f"sed -i 's/^uuid:.*/uuid: {null}/; s/^seqno:.*/seqno: -1/' /var/lib/mysql/grastate.dat"
    )
    pair.start(2)
    pair.synced(1, 2)
    assert "SST received" in pair.log(2) or "SST succeeded" in pair.log(2)
    assert "asked of 2" in read(2, "slow")
    assert "asked of 2" in read(2, "audit")
    assert pair.inside(2, "grep -rl 'asked of 1' /var/lib/mysql || true") == ""
    backup = "gosu mysql mariadb-backup --backup --user=mysql --stream=xbstream --target-dir=/tmp 2>/dev/null"
    assert pair.inside(1, f"{backup} >/tmp/stream && (grep -ac 'asked of 1' /tmp/stream || true)") == "0"


def test_both_logs_are_rotated_and_read_in_order(pair: Members, read: Read) -> None:
    position, written = pair.status(1)["wsrep_last_committed"], 0
    with pair.connection(1, 60) as connection, connection.cursor() as cursor:
        for _ in range(4):
            for number in range(written, written + LIMIT // 900):
                cursor.execute(f"SELECT 'entry {number} {'x' * 900}'")
            written += LIMIT // 900
            size = f"stat -c %s $(cat {NOTES}/slow-log)"
            eventually("a rotation", lambda: int(pair.inside(1, size, check=False) or LIMIT) < LIMIT)  # noqa: B023
        cursor.execute(f"SELECT 'entry {written} '")
    for kind in ("slow", "audit"):
        numbers = [int(number) for number in re.findall(r"entry (\d+) ", read(1, kind))]
        assert 0 < numbers[0] < written - 1000
        assert numbers == list(range(numbers[0], written + 1))
    assert pair.status(1)["wsrep_last_committed"] == position, "a rotation is not replicated"


def test_a_slow_log_under_the_users_own_name_is_rotated(pair: Members, read: Read) -> None:
    pair.sql(1, "REVOKE RELOAD ON *.* FROM mysql@localhost")  # as on Percona XtraDB Cluster
    pair.sql(1, "SET GLOBAL slow_query_log_file = 'my own.log'")
    await_slow_log(pair, 1, "/var/lib/mysql/my own.log")
    pair.sql(1, f"SELECT 'large' /* {'x' * LIMIT} */")
    small = f"find '/var/lib/mysql/my own.log' -size -{LIMIT}c"
    eventually("a rotation", lambda: bool(pair.inside(1, small, check=False)))
    pair.sql(1, "SELECT 'afterwards'")
    assert re.findall("SELECT '(large|afterwards)'", read(1, "slow")) == ["large", "afterwards"]


def test_a_restore_test_passes_and_writes_to_neither_log(members: Members) -> None:
    (members.scratch / "user.cnf").write_text(OPTIONS + Backup(enabled=True).server_options(""))
    members.bootstrap(1)
    with closing(Agents(members)) as agents:
        agents.start(1)
        agents.await_first_test()
    kept = f"{NOTES}/logs/var/log/galera-swarm"
    assert members.inside(1, f"grep -aci 'für 100\\|GRANT ALL' {kept}/* | cut -d : -f 2 | sort -u") == "0"
