"""Faults during a backup while clients write: of its member, of the repository, and of other members."""

import contextlib
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

import pytest

from galera_swarm.cli.operations.backup.restore import restore
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.backup import Backup
from providers.galera import backup_first
from providers.galera.upgrade_path import MemberRun, Release
from providers.ssh import Completed
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import PASSWORD, Agents, Here, rest_server, restored, writing
from tests.e2e.galera_service.members import Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]


@contextmanager
def slow_store(members: Members, agents: Agents) -> Iterator[None]:
    """Limits the third agent's uploads to 50 KiB a second."""
    slow = members.scratch / "secrets" / "slow"
    slow.write_text('#!/bin/sh\nexec /opt/restic/restic --limit-upload=50 "$@"\n')
    slow.chmod(0o755)
    agents.start(3, more=["BACKUP_RESTIC=/run/secrets/slow"])
    try:
        yield
    finally:
        agents.start(3)


@contextmanager
def damaged(store: Path) -> Iterator[None]:
    """Corrupts a few bytes of each larger object."""
    objects = [path for path in store.rglob("*") if path.is_file() and path.stat().st_size > 50_000]
    whole = {path: path.read_bytes() for path in objects}
    for path, content in whole.items():
        path.chmod(0o600)
        path.write_bytes(content[:1000] + b"damage" + content[1006:])
    try:
        yield
    finally:
        for path, content in whole.items():
            path.write_bytes(content)


def test_the_member_dies_in_the_middle(backed_up: Members, agents: Agents) -> None:
    before = len(agents.backups(1))
    with slow_store(backed_up, agents), writing(backed_up):
        agents.do(3, "start", "take")
        agents.await_stream(3)
        backed_up.kill(3)
        status, output = agents.run(3, "take")
        assert status != "0", output
        assert len(agents.backups(1)) == before
        assert agents.do(1, "ask", "turn") == "galera-2"
        moment = datetime.now(UTC)
        agents.await_reach(moment, 90)
        backed_up.start(3)
        status, output = agents.run(2, "take")
        assert status == "0", output


@pytest.mark.parametrize(
    ("secret", "value", "words"),
    [
        ("password", "another", "set backup.password to that one"),
        ("repository", "rest:http://127.0.0.1:9/", "the backup repository did not answer in time"),
    ],
)
def test_the_repository_does_not_open(
    backed_up: Members, agents: Agents, secret: str, value: str, words: str
) -> None:
    before = len(agents.backups(1))
    agents.secret(secret, value)
    try:
        with writing(backed_up):
            status, output = agents.run(3, "take")
        assert (status, words in output) == ("1", True), output
    finally:
        agents.secret("password", PASSWORD)
        agents.secret("repository", "/store")
        agents.start(1, 2, 3)  # an agent may still use the dead address
    assert len(agents.backups(1)) == before


def test_the_repository_is_full(backed_up: Members, agents: Agents) -> None:
    """restic 0.19 fails at once. Older releases keep retrying, so the agent gives up for them."""
    build_image(Backup().store_image)
    agents.start(3, more=["BACKUP_STREAM_SECONDS=20"])
    try:
        with rest_server(backed_up, "1m") as url, writing(backed_up):
            agents.secret("repository", url)
            status, output = agents.run(3, "take")
            causes = ("507 Insufficient Storage", "the backup repository has taken nothing for 20 s")
            assert (status, any(cause in output for cause in causes)) == ("1", True), output
    finally:
        agents.secret("repository", "/store")
        agents.start(1, 2, 3)  # an agent may still use the removed repository


def test_a_member_keeps_the_rest_of_the_disk_that_it_shares_with_the_repository(
    backed_up: Members, agents: Agents
) -> None:
    before = agents.backups(1)
    agents.start(1, 3, more=["BACKUP_FREE_PERCENT=100"])
    agents.start(2, more=["BACKUP_FREE_PERCENT=100", "BACKUP_STORE_DIR=/store"])  # the one that sees the disk
    try:
        eventually("it is known", lambda: "\nroom\t" in "\n" + agents.do(1, "ask", "notebook"), 60)
        status, output = agents.run(3, "take")
        assert (status, "beside galera-2, has only" in output) == ("1", True), output
        moment = datetime.now(UTC)
        with writing(backed_up):
            agents.await_reach(moment)
    finally:
        agents.start(1, 2, 3, more=["BACKUP_STORE_DIR=/store"])
    eventually("there is room again", lambda: "\nroom\t" not in agents.do(1, "ask", "notebook"), 60)
    assert agents.run(3, "take")[0] == "0"
    assert agents.backups(1)[0].at > before[0].at


def test_a_damaged_object_is_found_and_another_backup_named(
    backed_up: Members, agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A restore test finds it, and so does a restore, which fails before it has changed anything."""
    with writing(backed_up):
        assert agents.run(3, "take")[0] == "0"
        another = f"restore another one (--backup {agents.backups(1)[1].id},"
        with damaged(backed_up.scratch / "store" / "data"):
            status, output = agents.run(2, "prove", "-")
            assert (status, another in output) == ("1", True), output
            with pytest.raises(OperationError, match=re.escape(another)):
                restored(backed_up, agents, monkeypatch)
        # Only the newest backup: under this load, the earlier windows would take minutes.
        status, output = agents.run(2, "prove", agents.backups(1)[0].id)
        assert status == "0", output


def test_the_repository_is_slow(backed_up: Members, agents: Agents) -> None:
    with slow_store(backed_up, agents), writing(backed_up) as ledger:
        began = time.monotonic()
        status, output = agents.run(3, "take")
        assert status == "0", output
        pause = ledger.longest_gap(began)
        print(f"{time.monotonic() - began:.0f} s, and {pause:.2f} s without a write")
        assert pause < 5, "on a busy machine; usually it is a fraction of a second"


def test_the_member_is_stopped_gracefully_in_the_middle(backed_up: Members, agents: Agents) -> None:
    """A rolling restart does that, without regard for backups."""
    before = len(agents.backups(1))
    with slow_store(backed_up, agents), writing(backed_up):
        agents.do(3, "start", "take")
        eventually("it is backed up", lambda: "backs up galera-3" in agents.do(3, "look", "take", "1"))
        print(f"stopped in {backed_up.stop(3):.1f} s")
        status, output = agents.run(3, "take")
        assert status != "0", output
        assert len(agents.backups(1)) == before
        backed_up.start(3)


def test_another_member_restarts_as_a_backup_begins(backed_up: Members, agents: Agents) -> None:
    with writing(backed_up):
        backed_up.stop(2)
        backed_up.start(2)
        status, output = agents.run(3, "take")
        assert status == "0", output


def test_the_archiving_member_is_replaced(backed_up: Members, agents: Agents) -> None:
    """Its log is lost with it, and the archive continues without a gap."""
    archiver = int(agents.do(1, "ask", "turn").removeprefix("galera-"))
    earlier = agents.noted().get("gap")
    with writing(backed_up):
        agents.remove(archiver)
        backed_up.wipe(archiver)
        backed_up.start(archiver)
        backed_up.synced(1, 2, 3)
        agents.start(archiver)
        moment = datetime.now(UTC)
        agents.await_reach(moment, 90)
    assert agents.noted().get("gap") == earlier


@pytest.mark.parametrize(
    ("to", "words"),
    [
        ("2020-01-01 00:00:00", "no backup is as old as that"),
        ("1-1-0", "no backup is as old as that"),
        ("2099-01-01 00:00:00", "the archived binary log ends at"),
        ("1-1-99999999", "is not in the archived binary log, which ends with"),
    ],
)
def test_no_backup_reaches_there(backed_up: Members, agents: Agents, to: str, words: str) -> None:
    outputs = {"database": {"clusterName": "t", "clusterUuid": "none"}}
    operated = agents.operated(1, 2, 3)
    with writing(backed_up), pytest.raises(OperationError, match=words):
        restore(outputs, operated, "none", to=to, backup="", confirm=lambda *_: pytest.fail("asked"))


class _Server(Here):
    """The server of one member, with only that member's agent."""

    def __init__(self, members: Members, n: str) -> None:
        super().__init__(members)
        self._agent = f"^{members.prefix}-backup-{n}$"

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        return super().run(command.replace("^backup-[0-9]+$", self._agent), timeout_seconds=timeout_seconds)


def test_an_upgrade_to_another_release_series_begins_with_a_backup(
    backed_up: Members, agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    servers = [{"member": f"galera-{n}", "ssh": {"host": str(n), "privateKey": ""}} for n in (1, 2, 3)]
    runs = [MemberRun(member=str(server["member"]), release=Release(server="10.11.14")) for server in servers]
    monkeypatch.setattr(
        backup_first, "connect", lambda target, **_: contextlib.nullcontext(_Server(backed_up, target.host))
    )
    assert agents.run(3, "take")[0] == "0"
    newest = agents.backups(1)[0].at
    for days, taken in ((0, False), (2, True)):
        backed_up.sql(
            1, f"UPDATE mysql.galera_swarm_backup SET at = at - {days} * 86400 WHERE what IN ('full', 'born')"
        )
        backup_first.ensure_backup(servers, runs, "mariadb:11.4", Release(server="11.4.9"))
        assert (agents.backups(1)[0].at > newest) == taken
