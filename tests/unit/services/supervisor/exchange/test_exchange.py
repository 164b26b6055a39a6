"""The peer protocol: who gets an answer, how long it may take, and what it says."""

import asyncio
import time
from dataclasses import replace

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st

from galera_swarm.services.supervisor.exchange.protocol import Exchange, Request
from tests.unit.services.supervisor.exchange.fake_network import FakeNetwork, connected, reply_to
from tests.unit.services.supervisor.lifecycle.members import UUID_A, VIEW, park, run_fake_server

EXCHANGE = Exchange("test", "token")
ASK = Request("ask", "test", "galera-2", "e")


def test_every_peer_answers(network: FakeNetwork) -> None:
    first, _, third = network.three()
    park(third.parts, seqno=51)
    answers = first.asked()
    assert set(answers) == {"galera-2", "galera-3"}
    assert (answers["galera-3"]["seqno"], answers["galera-3"]["address"]) == ("51", third.address)
    assert answers["galera-2"]["view"] == VIEW


def test_a_dead_peer_gives_no_answer(network: FakeNetwork) -> None:
    first, second, _ = network.three()
    first.asked()
    network.cut(second)
    assert set(first.asked()) == {"galera-3"}


def test_a_slow_peer_is_reached_with_a_longer_timeout(network: FakeNetwork) -> None:
    """On a busy machine every answer exceeds the first timeout, so it grows until one arrives."""
    first, second = network.add("galera-1", "127.0.1.1"), network.add("galera-2", "127.0.1.2")
    second.listener = replace(second.listener, answer=lambda _: time.sleep(0.1) or second.parts.own.answer())
    first.volume.write("peers/galera-2", second.address)
    first.parts.peers = replace(first.parts.peers, listed=lambda _: [], seconds=0.02)
    assert first.asked() == {}
    assert set(first.asked(waited=600)) == {"galera-2"}


@pytest.mark.parametrize(("waited", "limit"), [(0, 2), (4, 2), (5, 3), (39, 9), (90, 20), (4000, 20)])
def test_how_long_an_answer_may_take(
    network: FakeNetwork, monkeypatch: pytest.MonkeyPatch, waited: int, limit: int
) -> None:
    """A vote gets longer, so that a slow disk does not cost it."""
    first, second = network.add("galera-1", "127.0.1.1"), network.add("galera-2", "127.0.1.2")
    peers, limits, timeout = replace(first.parts.peers, seconds=2), [], asyncio.timeout
    monkeypatch.setattr(asyncio, "timeout", lambda seconds: limits.append(int(seconds)) or timeout(20))
    first.run(peers.ask_each(waited))
    first.run(peers.request_vote(second.address, second.state.epoch, "attempt", waited))
    assert limits == [limit, limit + 6]


def test_without_the_token_nobody_learns_anything(network: FakeNetwork) -> None:
    first, second, _ = network.three()
    second.use_token("another")
    assert set(first.asked()) == {"galera-3"}
    first.use_token("")
    assert first.asked() == {}


@pytest.mark.parametrize(
    "line",
    [
        b"\n",
        b"ask\n",
        b"ask test galera-2 e - - nonce " + b"0" * 64 + b"\n",
        b"ask $(id) `id` e - - n s\n",
        b"x" * 5000 + b"\n",
        b"\x00\xff\n",
        EXCHANGE.write_request(replace(ASK, cluster="other")),
        EXCHANGE.write_request(replace(ASK, verb="other")),
    ],
    ids=["empty", "short", "unsigned", "shell", "long", "binary", "other cluster", "other verb"],
)
def test_any_other_request_gets_no_reply(network: FakeNetwork, line: bytes) -> None:
    listener = network.add("galera-1", "127.0.1.1").listener
    assert reply_to(listener, line) == b""
    assert reply_to(listener, EXCHANGE.write_request(ASK)).startswith(b"answer member=galera-1 ")


@seed(1)
@given(st.data())
def test_a_request_with_one_byte_changed_is_rejected(data: st.DataObject) -> None:
    line = bytearray(EXCHANGE.write_request(ASK))
    assert EXCHANGE.read_request(bytes(line)) == ASK
    line[data.draw(st.integers(0, len(line) - 1))] ^= data.draw(st.integers(1, 255))
    assert EXCHANGE.read_request(bytes(line)) is None


def test_a_reply_counts_only_unchanged_and_for_its_own_request() -> None:
    first, second = (Request("ask", "test", "galera-1", "e") for _ in range(2))
    line, signature = EXCHANGE.write_reply(first, {"member": "galera-2"}).splitlines()
    assert EXCHANGE.read_reply(first, line, signature) == {"member": "galera-2"}
    assert EXCHANGE.read_reply(second, line, signature) == {}
    assert EXCHANGE.read_reply(first, line + b" leaving=yes", signature) == {}


def test_a_lifeline_carries_the_phase_until_the_server_exits(network: FakeNetwork) -> None:
    host = network.add("galera-1", "127.0.1.1")
    run_fake_server(host.state)
    with connected(host.listener) as client, client.makefile("rb") as stream:
        client.sendall(EXCHANGE.write_request(replace(ASK, verb="watch")))
        assert [stream.readline() for _ in range(3)][2] == b"primary\n"
        host.state.server_pid = 0
        host.state.has_exited.set()
        assert set(stream.read().split()) <= {b"primary"}


def test_an_answer_never_mixes_two_epochs(network: FakeNetwork) -> None:
    own = network.add("galera-1", "127.0.1.1").parts.own
    assert own.answer()["seqno"] == "50"
    own.state.epoch = "f" * 16
    assert own.answer().items() >= {"data": "unknown", "seqno": "-"}.items()


def test_a_running_member_does_not_report_its_start_position(network: FakeNetwork) -> None:
    own = network.add("galera-1", "127.0.1.1").parts.own
    run_fake_server(own.state)
    assert (
        own.answer().items() >= {"phase": "primary", "data": "unknown", "uuid": UUID_A, "seqno": "-"}.items()
    )
