"""Members for one test or for several. A failed test keeps their logs."""

from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

from galera_swarm.settings.model.backup import Backup
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.backups import Agents
from tests.e2e.galera_service.members import IMAGE, Members, docker, eventually
from tests.e2e.galera_service.watching import Watching


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Function) -> Generator[None]:
    """Shows the logs at the time of a failure. Later tests may replace the containers of shared members."""
    try:
        yield
    except Exception, pytest.fail.Exception:
        for made in {
            id(fixture): fixture for fixture in item.funcargs.values() if isinstance(fixture, Members)
        }.values():
            for n in sorted(made.started):
                item.add_report_section("call", f"messages of galera-{n}", made.evidence(n)[-6000:])
        raise


@pytest.fixture(scope="session")
def database_image() -> None:
    """Provide the members' image without the sandbox's servers, which belong to concurrent stacks."""
    build_image(IMAGE)


@pytest.fixture
def members(database_image: None, tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Members]:
    """Yield members that are plain containers on this machine."""
    yield from closed_at_the_end(Members(scratch=tmp_path), request)


@pytest.fixture(scope="module")
def lasting(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Members]:
    """Yield the same, for all tests of a module that leave every member as they found it: part of one
    cluster.
    """
    yield from closed_at_the_end(Members(scratch=tmp_path_factory.mktemp("lasting")), request)


def closed_at_the_end(made: Members, request: pytest.FixtureRequest) -> Iterator[Members]:
    """Yields the members, and removes them afterwards."""
    failed_before = request.session.testsfailed
    try:
        yield made
    finally:
        if request.session.testsfailed > failed_before:
            for n in sorted(made.started):
                print(f"--- galera-{n}\n{made.log(n)[-12000:]}")
        made.close()


@pytest.fixture(scope="module")
def backed_up(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Members]:
    """Yield three members that start as in a stack with backups, whose agents verify them."""
    made = Members(scratch=tmp_path_factory.mktemp("backed-up"))
    user: Path = made.scratch / "user.cnf"
    user.write_text(user.read_text() + Backup(enabled=True).server_options(""))
    authority = Authority(tmp_path_factory.mktemp("tls"))
    authority.lay("clients.pem", names=tuple(made.name(n) for n in range(1, 6)))
    (made.scratch / "secrets" / "backup_authority").write_text(authority.certificate)
    made.mounts = [f"{authority.directory}:/etc/galera-swarm/tls:ro"]
    made.settings = ["GALERA_TLS_CLIENTS=optional"]
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2, 3)
        yield members


@pytest.fixture(scope="module")
def agents(backed_up: Members, request: pytest.FixtureRequest) -> Iterator[Agents]:
    made = Agents(backed_up)
    try:
        made.start(1, 2, 3)
        made.await_first_test()
        yield made
    finally:
        if request.session.testsfailed:
            for n in sorted(made.started):
                print(f"--- backup-{n}\n{made.evidence(n)}")
        made.close()


@pytest.fixture(scope="module")
def watching(lasting: Members, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Watching]:
    """Yield three members with load balancers and monitoring."""
    lasting.bootstrap(1, 2, 3)
    made = Watching(lasting, tmp_path_factory.mktemp("watching"))
    try:
        made.start(1, 2, 3)
        eventually("every target up", lambda: made.up() == {1.0})
        yield made
    finally:
        for name in made.started:
            print(f"--- {name}\n{docker('logs', '--tail', '20', name, check=False)}")
        made.close()
