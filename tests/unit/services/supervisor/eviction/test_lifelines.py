"""When a member may evict a peer. tests/e2e/galera_service/test_eviction.py shows the effect on Galera."""

import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from signal import SIGKILL, SIGTERM

import pytest

from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.eviction import lifelines
from galera_swarm.services.supervisor.eviction.lifelines import Lifelines, knock
from galera_swarm.services.supervisor.eviction.rules import Knock, may_evict
from galera_swarm.services.supervisor.exchange.addresses import Addresses
from galera_swarm.services.supervisor.exchange.listener import Listener
from galera_swarm.services.supervisor.exchange.peers import Peers
from galera_swarm.services.supervisor.exchange.protocol import Exchange
from galera_swarm.services.supervisor.flavors.options import provider_options
from galera_swarm.services.supervisor.member import Peer
from galera_swarm.services.supervisor.provider import Provider
from galera_swarm.services.supervisor.settings import Paths, Settings
from galera_swarm.services.supervisor.sql import SqlError
from tests.unit.services.supervisor.fakes import (
    FakeMember,
    FakeSession,
    fake_state,
    notified,
)


def peer(letter):
    """Member m2 is a."""
    return Peer(
        f"0000000{letter}-e5b1-11f1-8e0a-3f2f5b1c7d11",
        "m2" if letter == "a" else f"galera-{letter}",
        "127.0.0.1",
    )


class FakeSurvivor:
    """port: on which its peers listen. chosen: the user's provider options."""

    def __init__(self, root, members="abc", alive="c", port=0, chosen=""):
        self.state, self.session = FakeMember(root).state, FakeSession()
        self.see(members, alive)
        peers = Peers(self.state, Exchange("test", "token"), Addresses(self.state), lambda _: (), 2, port)
        options = provider_options(Settings(provider_options=chosen), Paths())
        self.lifelines = Lifelines(self.state, peers, Provider(lambda: self.session, options), lambda _: None)

    def see(self, members, alive):
        view = ",".join(f"{each.uuid}/{each.name}/{each.address}:3306" for each in map(peer, members))
        self.state.view_now = f"history {view}"
        self.state.lifelines = frozenset(peer(letter).uuid for letter in alive)


@contextmanager
def serving(state, token="token"):  # noqa: S107 -- a fake
    """Let that member answer one request, and yield its port."""
    listener = Listener(
        state=state,
        exchange=Exchange("test", token),
        addresses=Addresses(state),
        ballot=Ballot(state, list),
        answer=lambda _: {"member": state.name},
    )

    def serve():
        with server.accept()[0] as connection:
            listener.serve(connection)

    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
        server.settimeout(20)
        served = pool.submit(serve)
        try:
            yield server.getsockname()[1]
        finally:
            state.has_exited.set()
        served.result(20)


@pytest.mark.parametrize(
    ("members", "alive", "evicted", "status", "allowed"),
    [
        pytest.param("abc", "c", "", "synced yes", True, id="one of three"),
        pytest.param("abc", "c", "", "donor yes", True, id="by a donor"),
        pytest.param("abcde", "cde", "", "synced yes", True, id="one of five"),
        pytest.param("abcd", "cd", "e", "synced yes", True, id="the second, after a new view"),
        pytest.param("abcde", "cde", "e", "synced yes", False, id="the second in one view"),
        pytest.param("abc", "c", "b", "synced yes", False, id="repeated"),
        pytest.param("acd", "cd", "", "synced yes", False, id="late"),
        pytest.param("ab", "", "", "synced yes", False, id="one of two"),
        pytest.param("abcde", "cd", "", "synced yes", False, id="beside a member without a lifeline"),
        pytest.param("abc", "c", "", "connected no", False, id="without quorum"),
    ],
)
def test_the_rules(tmp_path, members, alive, evicted, status, allowed):
    survivor = FakeSurvivor(tmp_path, "abcde", "bcde")
    for earlier in map(peer, evicted):
        survivor.lifelines.evict(earlier)
        assert survivor.session.matching(f"evs.evict={earlier.uuid}")
    survivor.session.statements.clear()
    survivor.see(members, alive)
    survivor.state.notified = notified(status)
    survivor.lifelines.evict(peer("b"))
    assert bool(survivor.session.matching(f"evs.evict={peer('b').uuid}")) == allowed


def test_of_two_that_die_together_only_one_is_evicted(tmp_path, monkeypatch):
    """Without a lock, both threads would decide before either has recorded its peer."""
    survivor, both = FakeSurvivor(tmp_path, "abcde", "bcde"), threading.Barrier(2, timeout=0.1)

    def decide_together(*arguments, **facts):
        with suppress(threading.BrokenBarrierError):
            both.wait()
        return may_evict(*arguments, **facts)

    monkeypatch.setattr(lifelines, "may_evict", decide_together)
    with ThreadPoolExecutor() as pool:
        list(pool.map(survivor.lifelines.evict, map(peer, "bc")))
    assert len(survivor.session.matching("evs.evict=0")) == 1


@pytest.mark.parametrize(("chosen", "period"), [("", "PT0.1S"), ("evs.join_retrans_period=PT1S;", "PT1S")])
def test_an_eviction_clears_the_list_and_restores_the_members_own_period(tmp_path, chosen, period):
    survivor = FakeSurvivor(tmp_path, chosen=chosen)
    survivor.lifelines.evict(peer("b"))
    assert [statement.split("'")[1] for statement in survivor.session.statements] == [
        f"evs.evict={peer('b').uuid}",
        "evs.evict=",
        "evs.join_retrans_period=PT0.1S",
        f"evs.join_retrans_period={period}",
    ]


def test_with_the_plugin_each_option_is_a_variable(tmp_path):
    survivor = FakeSurvivor(tmp_path, chosen="evs.join_retrans_period=PT0.3S;")
    survivor.session.replies["wsrep_provider_options"] = SqlError(1238, "read only variable")
    survivor.lifelines.evict(peer("b"))
    assert [
        statement.partition("provider_evs_")[2] for statement in survivor.session.matching("provider_evs")
    ] == [
        f"evict = '{peer('b').uuid}'",
        "evict = ''",
        "join_retrans_period = 0.1",
        "join_retrans_period = 0.3",
    ]


def test_another_members_entry_is_cleared(tmp_path):
    survivor, is_needed = FakeSurvivor(tmp_path), threading.Event()
    is_needed.set()
    survivor.lifelines.clear_list(is_needed)
    assert survivor.session.statements == ["SET GLOBAL wsrep_provider_options = 'evs.evict='"]
    assert not is_needed.is_set()


@pytest.mark.parametrize(
    ("knocks", "has_exited"),
    [
        pytest.param([Knock.REFUSED], True, id="the process is gone"),
        pytest.param([Knock.OTHER, Knock.OTHER, Knock.REFUSED], True, id="the process is still exiting"),
        pytest.param([Knock.TIMED_OUT, Knock.TIMED_OUT], True, id="the container is gone"),
        pytest.param([], False, id="the server runs"),
        pytest.param([Knock.TIMED_OUT, Knock.OTHER, Knock.TIMED_OUT], False, id="lost packets"),
    ],
)
def test_when_galeras_port_counts_as_closed(tmp_path, knocks, has_exited):
    outcomes = iter(knocks)
    assert (
        FakeSurvivor(tmp_path).lifelines.has_exited(peer("b"), lambda _: next(outcomes, Knock.OTHER))
        == has_exited
    )


def test_only_the_peers_refusal_counts_as_one(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        assert knock("127.0.0.1", port) is Knock.OTHER
    assert knock("127.0.0.1", port) is Knock.REFUSED

    def fail(*_, **__):
        raise OSError(24, "Too many open files")

    monkeypatch.setattr(socket, "create_connection", fail)
    assert knock("127.0.0.1", port) is Knock.OTHER


@pytest.mark.parametrize(
    ("name", "token", "counts"),
    [("galera-b", "token", True), ("galera-c", "token", False), ("galera-b", "another", False)],
)
def test_a_closed_lifeline_counts_only_after_the_peer_has_signed_its_name(tmp_path, name, token, counts):
    """The peer's server has already exited, so the peer answers, and closes the lifeline."""
    with serving(fake_state(tmp_path / "peer", name), token) as port:
        assert FakeSurvivor(tmp_path, port=port).lifelines.await_closed(peer("b")) == counts


def test_a_lifeline_counts_while_its_peer_is_primary(tmp_path):
    other = fake_state(tmp_path / "peer", "galera-b", activity="primary", has_exited=threading.Event())
    with ThreadPoolExecutor() as pool, serving(other) as port:
        survivor = FakeSurvivor(tmp_path, port=port)
        ended = pool.submit(survivor.lifelines.await_closed, peer("b"))
        assert wait_for(lambda: peer("b").uuid in survivor.state.lifelines, 20, every=0.005)
        other.has_exited.set()
        assert ended.result(20)
    assert survivor.state.lifelines == {peer("c").uuid}


@pytest.mark.parametrize(("signal", "has_exited"), [(SIGKILL, True), (SIGTERM, False)])
def test_a_killed_server_counts_as_gone_although_its_disk_keeps_it_from_exiting(tmp_path, signal, has_exited):
    """Its port still accepts connections. After any other signal, the lifeline is closed by the test."""
    other = fake_state(tmp_path / "peer", "galera-b", activity="primary", has_exited=threading.Event())
    other.server_pid, other.kill = 7, lambda *_: None
    with ThreadPoolExecutor() as pool, serving(other) as port:
        survivor = FakeSurvivor(tmp_path, port=port)
        ended = pool.submit(survivor.lifelines.await_closed, peer("b"))
        assert wait_for(lambda: peer("b").uuid in survivor.state.lifelines, 20, every=0.005)
        other.signal_server(signal)
        if not other.has_exited.is_set():
            other.server_pid = 0
            other.has_exited.set()
        assert ended.result(20)
    assert survivor.lifelines.has_exited(peer("b"), lambda _: Knock.OTHER) == has_exited
