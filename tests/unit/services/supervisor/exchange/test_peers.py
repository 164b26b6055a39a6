"""The queries of a running member: for its peers' progress, and for members outside its view."""

import os
import socket
import time
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.state import State
from tests.unit.services.supervisor.exchange.fake_network import FakeNetwork
from tests.unit.services.supervisor.lifecycle.members import parts_in, run_fake_server


def test_peers_see_a_stall(network: FakeNetwork) -> None:
    first, second = network.add("galera-1", "127.0.1.1"), network.add("galera-2", "127.0.1.2")
    second.state.progress, second.state.stall = (time.monotonic() + 300, 10, "pausing"), (503, "disk-full")
    (answer,) = first.parts.peers.ask_all()
    expected = {"member": "galera-2", "applied": "10", "flow": "pausing", "stalled": "disk-full"}
    assert answer.items() >= expected.items()


@pytest.mark.parametrize(
    ("name", "token"), [("galera-2", "another"), ("galera-1", "token")], ids=["stranger", "itself"]
)
def test_only_another_member_of_the_cluster_counts(network: FakeNetwork, name: str, token: str) -> None:
    first = network.add("galera-1", "127.0.1.1")
    network.add(name, "127.0.1.2").use_token(token)
    assert first.parts.peers.ask_all() == []


def test_peers_that_dns_has_lost_are_found_by_remembered_and_passed_on_addresses(
    network: FakeNetwork,
) -> None:
    first, second, third = network.three()
    network.has_dns = False
    first.volume.write("peers/galera-2", second.address)
    second.volume.write("peers/galera-3", third.address)
    rounds = [sorted(answer["member"] for answer in first.parts.peers.ask_all()) for _ in range(2)]
    assert rounds == [["galera-2"], ["galera-2", "galera-3"]]


def test_a_volume_that_cannot_be_read_hides_no_peer(network: FakeNetwork) -> None:
    first, _ = network.add("galera-1", "127.0.1.1"), network.add("galera-2", "127.0.1.2")
    (first.volume.keep / "peers/unreadable").mkdir()
    assert [answer["member"] for answer in first.parts.peers.ask_all()] == ["galera-2"]


def test_a_silent_peer_gives_no_answer(tmp_path: Path) -> None:
    peers = replace(parts_in(tmp_path).peers, listed=lambda _: ["127.0.0.1"], seconds=0.05)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert replace(peers, port=silent.getsockname()[1]).ask_all() == []


def show_view(state: State, *addresses: str) -> None:
    entries = (
        f"0000000{n}-e5b1-11f1-8e0a-3f2f5b1c7d11/m{n}/{address}:0" for n, address in enumerate(addresses, 2)
    )
    state.view_now = f"history {','.join(entries)}"


@pytest.mark.parametrize(
    ("listed", "is_outside"), [("127.0.0.2", False), ("127.0.0.3", True), ("no address", False)]
)
def test_a_listed_peer_outside_the_view_is_noticed(tmp_path: Path, listed: str, *, is_outside: bool) -> None:
    peers = replace(parts_in(tmp_path).peers, listed=lambda _: ["127.0.0.1", listed])
    show_view(peers.state, "127.0.0.1", "127.0.0.2")
    assert peers.has_one_outside_view() == is_outside


def test_a_nameless_peer_outside_the_view_is_noticed_while_it_listens(tmp_path: Path) -> None:
    peers = parts_in(tmp_path).peers
    show_view(peers.state, "127.0.0.1")
    peers.state.volume.write("peers/galera-3", "127.0.0.3")
    with socket.socket() as peer:
        peer.bind(("127.0.0.3", 0))
        peers = replace(peers, port=peer.getsockname()[1])
        assert not peers.has_one_outside_view()
        peer.listen()
        assert peers.has_one_outside_view()


def test_a_peer_is_forgotten_a_week_after_it_left_the_view(tmp_path: Path) -> None:
    peers = parts_in(tmp_path).peers
    run_fake_server(peers.state)
    directory = peers.state.volume.keep / "peers"
    for name, days in {"stays": 30, "left-lately": 6, "left-long-ago": 8}.items():
        (directory / name).write_text("10.0.0.7\n")
        os.utime(directory / name, (time.time() - days * 86400,) * 2)
    for view in (["galera-1", "stays"], ["galera-1"]):
        peers.addresses.forget_departed(view)
    kept = {file.name: file.read_text() for file in directory.iterdir()}
    assert kept == dict.fromkeys(("stays", "left-lately"), "10.0.0.7\n")
