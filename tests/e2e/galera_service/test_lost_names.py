"""Members and a load balancer whose DNS has lost the members' names, as Docker 29 can after a partition."""

import time
from collections.abc import Iterator
from contextlib import closing

import pytest

from galera_swarm.cli.operations.drill.ledger import is_alive
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Ledger, Members, docker, eventually
from tests.e2e.ledger import connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ALL = (1, 2, 3)


@pytest.fixture(scope="module")
def balancers(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Balancers]:
    """Yield three members and a load balancer that met by name.

    Then the name goes, and the addresses stay.
    """
    scratch = tmp_path_factory.mktemp("names")
    for members in closed_at_the_end(Members(scratch), request):
        made = Balancers(members, scratch)
        try:
            members.bootstrap(*ALL)
            made.start(1)
            await_all_served(made)
            members.named = False
            for n in ALL:
                reconnect(members, n)
            yield made
        finally:
            print(f"--- balancer\n{docker('logs', made.name(1), check=False)[-3000:]}")
            made.close()
            for squatter in docker("ps", "-aq", "--filter", f"label=squats={members.prefix}").split():
                docker("rm", "-f", "-v", squatter, check=False)


def reconnect(members: Members, n: int) -> None:
    address = members.address(n)
    docker("network", "disconnect", members.prefix, members.name(n))
    docker("network", "connect", members.prefix, members.name(n))
    assert members.address(n) == address
    members.synced(*ALL)


def kill_and_occupy(members: Members, *numbers: int) -> None:
    """Kill members and let idle containers take their addresses, since a swarm gives a new task a new
    address.
    """
    members.kill(*numbers)
    for _ in numbers:
        docker(
            *("run", "--detach", "--network", members.prefix, "--label", f"squats={members.prefix}"),
            *("--entrypoint", "sleep", members.image, "infinity"),
        )


def addresses(members: Members) -> set[str]:
    return {members.address(n) for n in ALL}


def await_all_served(balancers: Balancers) -> None:
    """Wait until the reader port has exactly the members, and the writer port leads to one of them."""
    wanted = dict.fromkeys(addresses(balancers.members), True)
    eventually("all members behind the reader port", lambda: balancers.servers("reader") == wanted)
    balancers.agreed()


def test_the_load_balancer_keeps_members_and_sessions_when_the_name_expires(balancers: Balancers) -> None:
    members = balancers.members
    assert members.inside(1, f"getent ahostsv4 {members.prefix}-peers", check=False) == ""
    await_all_served(balancers)
    with closing(connect(balancers.endpoints[0], members.password, seconds=30)) as session:
        eventually("the end of the name in HAProxy", lambda: not balancers.servers("member-names"))
        since = time.monotonic()

        def has_kept_them() -> bool:
            assert balancers.servers("reader") == dict.fromkeys(addresses(members), True)
            return time.monotonic() > since + 10

        eventually("ten more seconds of checks", has_kept_them)
        assert is_alive(session)
    await_all_served(balancers)


def test_a_killed_member_returns_at_another_address(balancers: Balancers) -> None:
    members = balancers.members
    before = members.address(1)
    kill_and_occupy(members, 1)
    members.start(1)
    members.synced(*ALL)
    assert members.address(1) != before
    await_all_served(balancers)


def test_all_are_killed_and_one_known_address_is_enough(balancers: Balancers) -> None:
    """Members 1 and 2 move, and find each other through member 3. Nobody bootstraps without member 1."""
    members = balancers.members
    uuid, before, kept = members.uuid(1), addresses(members), members.address(3)
    with Ledger(members, ALL) as ledger:
        eventually("writes", lambda: len(ledger.acknowledged) > 30)
        members.inside(3, "kill -STOP $(pidof mariadbd)")
        kill_and_occupy(members, 1, 2)
    members.signal_supervisor(3)  # That kills its server, and the container keeps the address.
    members.start(2)
    members.parked(2, "galera-1", "member-unreachable")
    members.start(1)
    members.restart_on_failure(*ALL)
    members.synced(*ALL)
    assert addresses(members) & before == {kept}
    assert members.uuid(1) == uuid
    ledger.verify(*ALL)
    await_all_served(balancers)


def test_a_new_load_balancer_that_resolves_one_member_finds_all(balancers: Balancers) -> None:
    """A server's DNS always knows that server's own containers."""
    members = balancers.members
    members.named = True
    members.kill(2)
    members.start(2)
    members.synced(*ALL)
    balancers.restart(1)
    await_all_served(balancers)
    assert set(balancers.servers("member-names")) == {members.address(2)}
