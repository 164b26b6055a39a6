"""How commands log in from within a member's container: ROOT_CLIENT and accounts.sh. The client is a fake."""

from pathlib import Path

import pytest

from galera_swarm.cli.client.accounts import administer
from galera_swarm.cli.client.members import in_member
from galera_swarm.services.agent_common.client_options import LOCAL_READS, UNVERIFIED, login_options
from providers.member_login import ROOT_CLIENT
from tests.unit.cli.client.fake_container import FakeContainer

#: Prints its option file, unless that matches REFUSED.
CLIENT = """options=$(<"${1#--defaults-file=}")
echo "$options" >"$root/options"; echo "$*" >"$root/arguments"
[[ -z ${REFUSED-} || ! $options =~ $REFUSED ]] || { echo 'ERROR 1045 (28000): denied' >&2; exit 1; }
echo "$options"
"""


@pytest.fixture
def container(tmp_path: Path) -> FakeContainer:
    made = FakeContainer(tmp_path)
    made.fake("mariadb", CLIENT)
    made.fake("gosu", 'echo "$1" >"$root/user"; shift; exec "$@"')
    return made


def root_login(container: FakeContainer) -> list[str]:
    done = in_member(container, "galera-1", f"{ROOT_CLIENT} -NB\n", seconds=30)
    assert done.ok, done.stderr
    return done.stdout.splitlines()


def files_in_memory(container: FakeContainer) -> list[Path]:
    return list(filter(Path.is_file, container.run_dir.parent.rglob("*")))


@pytest.mark.parametrize("password", ["plain", ' it\'s "a" \\ $x # y'])
@pytest.mark.parametrize("end", ["\n", ""])
def test_root_logs_in_as_the_members_own_programs_do(
    container: FakeContainer, password: str, end: str
) -> None:
    (container.secrets / "galera_root_password").write_text(password + end)
    socket = "socket=/run/mysqld/mysqld.sock"
    assert root_login(container) == [*LOCAL_READS, *login_options("root", password), socket]
    assert (container.root / "arguments").read_text() == "--defaults-file=/dev/fd/9 -NB\n"
    assert files_in_memory(container) == []


def test_the_certificate_is_not_verified_and_the_extra_ports_login_wins(container: FakeContainer) -> None:
    container.environment["GALERA_TLS_CLIENTS"] = "required"
    (container.run_dir / "crowded.cnf").write_text("[client]\nport=3316\n")
    assert root_login(container)[-3:] == [UNVERIFIED, "[client]", "port=3316"]


def test_either_client_will_do_but_one_is_needed(container: FakeContainer) -> None:
    client = (container.root / "bin" / "mariadb").rename(container.root / "bin" / "mysql")
    assert "user=root" in root_login(container)
    client.unlink()
    done = in_member(container, "galera-1", ROOT_CLIENT, seconds=30)
    assert (done.exit_status, done.stderr) == (1, "This image has no SQL client\n")


@pytest.mark.parametrize(
    ("refused", "wanted"),
    [
        ("", {"user=root", "skip-ssl"}),
        ("skip-ssl", {"user=root", "protocol=tcp"}),
        ("user=root", {"user=galera_swarm_agent", "protocol=tcp"}),
    ],
)
def test_the_first_account_that_works_administers(
    container: FakeContainer, refused: str, wanted: set[str]
) -> None:
    container.environment["REFUSED"] = refused
    done = administer(container, "galera-1", "DO 1")
    assert done.ok, done.stderr
    assert {*wanted, 'password="root-secret"'} <= set(done.stdout.splitlines())
    assert files_in_memory(container) == []


def test_every_accounts_error_is_reported(container: FakeContainer) -> None:
    container.environment["REFUSED"] = "user="
    done = administer(container, "galera-1", "DO 1")
    assert (done.exit_status, done.stderr.count("ERROR 1045")) == (1, 3)


@pytest.mark.parametrize("has_extra_port", [False, True])
def test_a_login_over_tcp_uses_tls_and_the_extra_port(container: FakeContainer, has_extra_port: bool) -> None:
    container.environment |= {"REFUSED": "skip-ssl", "GALERA_TLS_CLIENTS": "required"}
    if has_extra_port:
        (container.run_dir / "crowded.cnf").touch()
    options = administer(container, "galera-1", "DO 1").stdout.splitlines()
    assert ("ssl" in options, "port=3316" in options) == (True, has_extra_port)


def test_logins_are_tried_as_the_servers_user(container: FakeContainer) -> None:
    container.environment["REFUSED"] = "monitor-secret"
    before = "try_login mysql localhost monitor; try_login root % root"
    assert administer(container, "galera-1", "DO 1", before=before).stdout.splitlines()[:2] == [
        "login\tmysql@localhost\tERROR 1045 (28000): denied",
        "login\troot@%\t",
    ]
    assert (container.root / "user").read_text() == "mysql\n"
