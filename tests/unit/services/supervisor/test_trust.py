"""Which load balancers may send a PROXY header."""

import asyncio
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.sql import SqlError
from galera_swarm.services.supervisor.trust import ProxyTrust
from tests.unit.services.supervisor.fakes import (
    BALANCER,
    LOST,
    FakeMember,
    FakeSession,
    credential,
)

REFUSED = "404 does not accept client addresses from this load balancer"


class Trusting(FakeMember):
    def __init__(self, root: Path) -> None:
        super().__init__(root, epoch="first")
        self.session = FakeSession()
        self.trust = ProxyTrust(self.state, self.balancers, lambda: self.session)

    def networks(self) -> list[str]:
        """Update the trust, and return every value that the server has been given."""
        self.trust.update()
        return [statement.split("'")[1] for statement in self.session.matching("proxy_protocol_networks")]


@pytest.fixture
def member(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Trusting:
    """Return a member whose trust is updated while a health check waits."""
    made = Trusting(tmp_path)

    async def update(_: float) -> None:
        made.trust.update()

    monkeypatch.setattr(asyncio, "sleep", update)
    return made


def test_a_check_passes_once_the_server_trusts_its_sender(member: Trusting) -> None:
    assert [member.answer("/", {"balancer": credential()}) for _ in range(2)] == ["200 Synced"] * 2
    assert member.networks() == [BALANCER]


@pytest.mark.parametrize("sent", [credential("172.16.100.21"), credential(token="other"), "2", ""])
def test_a_wrong_credential_gets_no_trust(member: Trusting, sent: str) -> None:
    assert member.answer("/", {"balancer": sent}) == REFUSED
    assert member.networks() == []


def test_a_check_fails_while_the_server_cannot_be_told(member: Trusting) -> None:
    member.note(server_pid=0)
    assert member.answer("/", {"balancer": credential()}) == REFUSED


def test_a_member_that_does_not_serve_says_so(member: Trusting) -> None:
    member.note(activity="parked")
    assert member.answer("/", {"balancer": credential()}) == "503 parked"


def test_trust_ends_after_the_last_check(member: Trusting) -> None:
    member.answer("/", {"balancer": credential()})
    member.balancers_clock.now = 10
    assert member.networks() == [BALANCER]
    member.balancers_clock.now = 11
    assert member.networks() == [BALANCER, ""]


def test_a_restarted_server_is_told_again_even_after_a_failure(member: Trusting) -> None:
    member.answer("/", {"balancer": credential()})
    member.note(epoch="second")
    member.session.login_errors = [LOST]
    with pytest.raises(SqlError):
        member.trust.update()
    assert not member.balancers.trusted
    assert member.networks() == [BALANCER, BALANCER]


def test_the_sessions_of_a_trusted_load_balancer_are_found_by_its_number(member: Trusting) -> None:
    member.answer("/writer", {"balancer": credential()})
    member.answer("/writer", address="172.16.100.21")
    assert member.balancers.host_patterns() == ["%:2", "172.16.100.21:%"]
