"""How commands log in from within a member's container, of either release. The client is a fake."""

from pathlib import Path

import pytest

from galera_swarm.cli.client.accounts import administer, has_inventory, take_inventory
from galera_swarm.cli.client.members import Answer
from galera_swarm.services.agent_common.client_options import LOCAL_READS, UNVERIFIED, login_options
from galera_swarm.services.supervisor.flavors.choice import flavor_of
from galera_swarm.services.supervisor.settings import Paths, Settings
from galera_swarm.services.supervisor.sql import SqlError, error_text
from galera_swarm.services.supervisor.wiring.container import write_root_login
from providers.members.requests import ask, in_member
from providers.members.root_client import ROOT_CLIENT
from tests.unit.providers.members.fake_container import FakeContainer

#: Prints its option file, unless that or its arguments match REFUSED.
CLIENT = """options=$(<"${1#--defaults-file=}")
echo "$options" >"$root/options"; echo "$*" >"$root/arguments"
[[ -z ${REFUSED-} || ! "$options $*" =~ $REFUSED ]] ||
    { printf '%s\\n' 'the statement' 'ERROR 1045 (28000): denied' >&2; exit 1; }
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


def arguments(container: FakeContainer) -> set[str]:
    return set((container.root / "arguments").read_text().split())


def files_in_memory(container: FakeContainer) -> list[Path]:
    return list(filter(Path.is_file, container.run_dir.parent.rglob("*")))


@pytest.mark.parametrize("password", ["plain", ' it\'s "a" \\ $x # y'])
@pytest.mark.parametrize("end", ["\n", ""])
def test_root_logs_in_on_an_older_member_as_its_own_programs_do(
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


def test_root_logs_in_with_the_supervisors_file(container: FakeContainer) -> None:
    paths = Paths(run=container.run_dir, secrets=container.secrets)
    write_root_login(flavor_of(Settings(cluster="test", member="galera-1"), paths, "10.11.14"))
    wanted = [*LOCAL_READS, *login_options("root", "root-secret"), f"socket={paths.socket}"]
    assert root_login(container) == [*wanted, f"!include {paths.run}/crowded.cnf"]
    assert (paths.run / "client.cnf").stat().st_mode & 0o077 == 0


def test_either_client_will_do_but_one_is_needed(container: FakeContainer) -> None:
    client = (container.root / "bin" / "mariadb").rename(container.root / "bin" / "mysql")
    assert "user=root" in root_login(container)
    client.unlink()
    done = in_member(container, "galera-1", ROOT_CLIENT, seconds=30)
    assert (done.exit_status, done.stderr) == (1, "This image has no SQL client\n")


@pytest.mark.parametrize(
    ("refused", "wanted"),
    [
        ("", {"--user=root", "--protocol=socket"}),
        ("skip-ssl", {"--user=root", "--protocol=tcp"}),
        ("--user=root", {"--user=galera_swarm_agent", "--protocol=tcp"}),
    ],
)
def test_the_first_account_that_works_administers(
    container: FakeContainer, refused: str, wanted: set[str]
) -> None:
    container.environment["REFUSED"] = refused
    done = administer(container, "galera-1", "DO 1")
    assert done.ok, done.stderr
    assert wanted <= arguments(container)
    assert 'password="root-secret"' in done.stdout.splitlines()
    assert files_in_memory(container) == []


def test_every_accounts_error_is_reported(container: FakeContainer) -> None:
    container.environment["REFUSED"] = "user="
    done = administer(container, "galera-1", "DO 1")
    assert (done.exit_status, done.stderr.splitlines()) == (1, ["ERROR 1045 (28000): denied"] * 3)


@pytest.mark.parametrize("has_extra_port", [False, True])
def test_a_login_over_tcp_uses_tls_and_the_extra_port(container: FakeContainer, has_extra_port: bool) -> None:
    container.environment |= {"REFUSED": "skip-ssl", "GALERA_TLS_CLIENTS": "required"}
    if has_extra_port:
        (container.run_dir / "crowded.cnf").touch()
    administer(container, "galera-1", "DO 1")
    assert ("--ssl" in arguments(container), "--port=3316" in arguments(container)) == (True, has_extra_port)


def test_an_older_member_tries_the_logins_as_the_servers_user(container: FakeContainer) -> None:
    container.environment["REFUSED"] = "monitor-secret"
    container.fake("my_print_defaults", "echo --max_connections=9")
    assert ask(container, "galera-1", "logins", accounts=["mysql@localhost", "root@%"]).content == {
        "errors": {"mysql@localhost": "ERROR 1045 (28000): denied", "root@%": ""},
        "options": ["--max_connections=9"],
    }
    assert (container.root / "user").read_text() == "mysql\n"
    assert files_in_memory(container) == []


def test_the_accounts_are_unknown_without_the_logins(container: FakeContainer) -> None:
    container.fake("ask", "cat >/dev/null", "program")
    assert take_inventory(container, "galera-1").failure == "its supervisor did not reply"


@pytest.mark.parametrize(
    ("mute", "is_checked"),
    [
        ("ERROR 1045 (28000): denied", True),
        (error_text(SqlError(1045, "denied")), True),
        (error_text(SqlError(1040, "Too many connections")), False),
    ],
)
def test_the_accounts_of_a_member_that_refuses_our_login_are_checked(mute: str, is_checked: bool) -> None:
    assert has_inventory(Answer(facts={"mute": mute})) == is_checked
