"""The parts of a member that are specific to Percona XtraDB Cluster: command lines, paths and log lines.

The log lines are as its servers print them (PXC-3475 for the position, the forum's logs for the rest).
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.bootstrap.init_scripts import InitScripts
from galera_swarm.services.supervisor.data.recovery import UnknownDataError
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.flavors import options
from galera_swarm.services.supervisor.flavors.errors import SetupError
from galera_swarm.services.supervisor.lifecycle.notifications import logged_seqno
from galera_swarm.services.supervisor.lifecycle.server_process import ServerProcess
from galera_swarm.services.supervisor.member import NULL_UUID
from tests.unit.services.supervisor.data.volumes import CRASHED, UUID_A, IdleMember, grastate
from tests.unit.services.supervisor.flavors.fake_image import PERCONA, FakeImage

STAMP = "2024-03-28T01:03:00.697760Z 0 [Note] [MY-000000]"
VIEW = f"""{STAMP} [Galera] ================================================
View:
  id: {UUID_A}:4
  status: primary
  protocol_version: 4
  capabilities: MULTI-MASTER, CERTIFICATION, PARALLEL_APPLYING, REPLAY, ISOLATION, PAUSE, STREAMING
  final: no
  own_index: 0
  members(2):
\t0: 0a1b2c3d-ecd4-11ee-8a51-0242ac110002, galera-1
\t1: 1b2c3d4e-ecd4-11ee-9b62-0242ac110003, galera-2
=================================================
"""
#: It records its command line, and writes the file `says` into its log.
FAKE_SERVER = """
echo "$*" >>"$RUN/mysqld.args"
for word; do
    case $word in --log-error=*) cat "$RUN/says" >>"${word#*=}" ;; esac
done
case " $* " in *' --initialize-insecure '* | *' --wsrep-recover '*) exit ;; esac
trap 'rm "$RUN/running"; exit 0' TERM
touch "$RUN/running"
while [ -d /proc/$PPID ]; do sleep 0.02; done
"""
#: It records its arguments and its input, and rejects what has the text of the file `rejected`.
FAKE_CLIENT = """
[ -e "$RUN/running" ] || exit 1
echo "$*" >>"$RUN/mysql.args"
tee -a "$RUN/sql" >"$RUN/input"
! grep -Ff "$RUN/rejected" "$RUN/input" >&2
"""


@pytest.fixture
def image(tmp_path, monkeypatch) -> Iterator[FakeImage]:
    """Yield one that has none of MariaDB's programs."""
    image = FakeImage(tmp_path, monkeypatch)
    image.program("mysqld", FAKE_SERVER)
    image.program("mysql", FAKE_CLIENT)
    image.program("mysql_tzinfo_to_sql", "echo \"INSERT INTO time_zone_name VALUES ('$1', 1);\"")
    for name in ("says", "rejected"):
        (image.paths.run / name).touch()
    (image.paths.secrets / "galera_root_password").write_text("p'q\\\\\n")
    yield image
    assert not (image.paths.run / "running").exists(), "a server is left"


@pytest.fixture
def member(image: FakeImage) -> IdleMember:
    return image.member("8.0.36", flavor=PERCONA)


def calls(image: FakeImage) -> list[set[str]]:
    """Return the arguments of each start of the server."""
    return [set(call.split()) for call in image.written("mysqld.args").splitlines()]


def test_the_library_is_found_where_the_image_has_it(monkeypatch) -> None:
    library = Path("/usr/lib64/galera4/libgalera_smm.so")
    with monkeypatch.context() as patched:
        patched.setattr(Path, "exists", lambda path: path == library)
        assert options.galera_library() == library


class TestPosition:
    def test_the_position_is_read_from_the_servers_own_log(
        self, image: FakeImage, member: IdleMember
    ) -> None:
        member.with_data(CRASHED)
        (image.paths.run / "says").write_text(f"{STAMP} [WSREP] Recovered position: {UUID_A}:1234\n")
        assert member.find() == Data(kind="position", uuid=UUID_A, seqno=1234, safe="0")
        (call,) = calls(image)
        assert {"--wsrep-recover", f"--log-error={image.paths.run}/recovery.err"} <= call
        assert "--log-error-verbosity=3" in call
        assert not {"--wsrep-on=ON", "--disable-log-error"} & call, "these are MariaDB's"

    def test_the_log_of_an_earlier_run_is_ignored(self, member: IdleMember) -> None:
        member.with_data(CRASHED)
        (member.paths.run / "recovery.err").write_text(f"{STAMP} [WSREP] Recovered position: {UUID_A}:9\n")
        with pytest.raises(UnknownDataError, match="did not report a position"):
            member.find()

    def test_newly_created_data_has_no_position_yet(self, member: IdleMember) -> None:
        member.with_data()
        member.put({"galera-swarm-birth": "permit-1\n"})
        (member.paths.run / "says").write_text(f"{STAMP} [WSREP] Recovered position: {NULL_UUID}:-1\n")
        assert member.find() == Data(kind="none")

    def test_data_of_mariadb_is_not_touched(self, member: IdleMember) -> None:
        member.with_data(grastate(UUID_A, 7))
        member.put({"aria_log_control": ""})
        with pytest.raises(UnknownDataError, match=r"belongs to MariaDB, .*: revert database\.flavor"):
            member.find()

    def test_what_a_joiner_left_is_no_data(self, member: IdleMember) -> None:
        member.put(dict.fromkeys(("auto.cnf", "sst-xb-tmpdir", "mysqld.post.processing.log", "ca.pem"), ""))
        assert member.find() == Data(kind="none")


class TestInitialBootstrap:
    @pytest.fixture
    def new(self, member: IdleMember, monkeypatch) -> Path:
        """Return where the data is built, once the member has a permit."""
        monkeypatch.setattr("os.sync", lambda: None)  # It would wait for all disks of this machine.
        member.put({".galera-swarm/birth/permit": "permit-1\n"})
        member.bootstrap.load_permit()
        return member.keep / "newborn.tmp"

    def test_data_and_accounts_are_made(self, image: FakeImage, member: IdleMember, new: Path) -> None:
        assert member.bootstrap.create_data()
        made, served = calls(image)
        assert {"--initialize-insecure", f"--datadir={new}", "--wsrep-provider=none"} <= made
        assert {"--skip-networking", "--wsrep-provider=none", f"--datadir={new}"} <= served
        sql = image.written("sql")
        assert "ALTER USER root@localhost IDENTIFIED BY 'p''q\\\\\\\\' ACCOUNT UNLOCK;" in sql
        assert f"INSERT INTO time_zone_name VALUES ('{image.paths.zones}', 1);" in sql
        assert "CREATE USER galera_swarm_monitor@'127.0.0.1' IDENTIFIED BY 'm';" in sql
        assert [words for words in ("unix_socket", "global_priv", "BINLOG MONITOR") if words in sql] == []
        assert "p'q" not in image.written("mysql.args") + image.written("mysqld.args")

    def test_a_failed_statement_fails_the_initial_bootstrap(self, member: IdleMember, new: Path) -> None:
        (member.paths.run / "rejected").write_text("ACCOUNT UNLOCK\n")
        with pytest.raises(SetupError, match=r"the accounts could not be created: .* BY '\*\*\*' ACCOUNT"):
            member.flavor.install_data(new, member.flavor.account_statements())

    def test_accounts_are_renewed_without_grant_tables(self, image, member, new) -> None:
        new.mkdir()
        member.put(
            {".galera-swarm/birth/accounts": "shop 10.%\n", ".galera-swarm/birth/initdb.d/1.sql": "DO 1;"}
        )
        InitScripts(member.flavor, member.volume, new).run()
        assert ["--skip-grant-tables" in call for call in calls(image)] == [False, True]
        sql = image.written("sql").rpartition("DO 0")[2].splitlines()
        assert (sql[0], sql[-1]) == ("FLUSH PRIVILEGES;", "DROP USER IF EXISTS 'shop'@'10.%';")

    def test_a_dump_is_adapted(self, member: IdleMember) -> None:
        dump = (
            b"/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump\n"
            b"SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1-5,\nb:1';\nUSE `shop`;\nUSE `mysql`;\n"
        )
        *lines, refusal = member.flavor.adapt_dump(dump.splitlines(keepends=True))
        assert lines == [b"\n", b"-- MariaDB dump\n", b"\n", b"\n", b"USE `shop`;\n"]
        assert b"SIGNAL SQLSTATE '45000'" in refusal
        assert b"--databases" in refusal


@pytest.mark.parametrize(
    ("change", "has_reached"), [("OPEN -> PRIMARY (TO: 5)", True), ("CLOSED -> OPEN (TO: 0)", False)]
)
def test_reaching_a_primary_component_is_detected(member: IdleMember, change: str, has_reached: bool) -> None:
    member.paths.log.write_text(f"{STAMP} [Galera] Shifting {change}\n")
    assert ServerProcess(member.state, log=None, drain=pytest.fail).has_reached_primary() == has_reached


@pytest.mark.parametrize(("other", "seqno"), [("galera-2", 4), ("galera-3", -1)])
def test_only_the_logged_view_has_its_seqno(other: str, seqno: int) -> None:
    assert logged_seqno(VIEW, UUID_A, ["galera-1", other]) == seqno
