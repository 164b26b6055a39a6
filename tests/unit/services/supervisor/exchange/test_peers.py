"""The supervisor's queries, answered by a member's scripts."""

import base64
import os
import socket
import time

import pytest

from galera_swarm.services.supervisor.addresses import Addresses
from galera_swarm.services.supervisor.peers import Exchange, Peers
from tests.unit.services.galera.shell import FakePeers
from tests.unit.services.supervisor.fakes import FakeMember
from tests.unit.services.supervisor.shell_peer import serving


@pytest.fixture
def files(tmp_path):
    made = FakeMember(tmp_path, exchange_token="token", epoch="0123").files
    (made.keep_dir / "peers").mkdir(parents=True)
    return made


def peers_of(files, port, name="127.0.0.1", seconds=20):
    return Peers(files, Exchange(files, "test"), Addresses(files, name), seconds, port)


def test_peers_see_a_stall(tmp_path, files):
    peer = FakePeers(tmp_path).member("galera-2", "10.0.0.2")
    (peer.run_dir / "progress").write_text(f"{time.time_ns() // 1000 + 10**8} 10 pausing\n")
    (peer.run_dir / "stalled").write_text("503 disk-full\n")
    with serving(peer) as port:
        (answer,) = peers_of(files, port).ask_all()
    assert (
        answer.items()
        >= {"member": "galera-2", "applied": "10", "flow": "pausing", "stalled": "disk-full"}.items()
    )


@pytest.mark.parametrize(
    ("name", "token"), [("galera-2", "another"), ("m2", "token")], ids=["stranger", "itself"]
)
def test_only_another_member_of_the_cluster_counts(tmp_path, files, name, token):
    peer = FakePeers(tmp_path).member(name, "10.0.0.2")
    (peer.run_dir / "exchange_token").write_text(token)
    with serving(peer) as port:
        assert peers_of(files, port).ask_all() == []


def test_a_reply_counts_only_for_its_own_request(tmp_path, files):
    exchange = Exchange(files, "test")
    first, second = exchange.request("ask"), exchange.request("ask")
    peer = FakePeers(tmp_path).member("galera-2", "10.0.0.2")
    line, signature = peer.run("serve_request", stdin=first.line.decode()).encode().split(b"\n")
    assert exchange.answer(first, line, signature)["member"] == "galera-2"
    assert (
        exchange.answer(second, line, signature)
        == exchange.answer(first, line + b" leaving=yes", signature)
        == {}
    )


def test_peers_that_dns_has_lost_are_found_by_remembered_and_passed_on_addresses(tmp_path, files):
    network = FakePeers(tmp_path)
    second, third = network.member("galera-2", "10.0.0.2"), network.member("galera-3", "10.0.0.3")
    (files.keep_dir / "peers/galera-2").write_text("127.0.0.2\n")
    (second.keep / "peers/galera-3").write_text("127.0.0.3\n")
    with serving(second, "127.0.0.2") as port, serving(third, "127.0.0.3", port):
        peers = peers_of(files, port, name="127.0.0.4")
        rounds = [sorted(answer["member"] for answer in peers.ask_all()) for _ in range(2)]
    assert rounds == [["galera-2"], ["galera-2", "galera-3"]]


def test_a_silent_peer_gives_no_answer(files):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert peers_of(files, silent.getsockname()[1], seconds=0.05).ask_all() == []


def show_view(files, *addresses):
    entries = (
        f"0000000{n}-e5b1-11f1-8e0a-3f2f5b1c7d11/m{n}/{address}:0" for n, address in enumerate(addresses, 2)
    )
    files.write("view_now", f"history {','.join(entries)}")


def has_outsider(peers):
    peers.report_outsiders()
    return peers.files.has("peer-outside")


@pytest.mark.parametrize(
    ("resolved", "registered", "more", "is_outside"),
    [
        ("127.0.0.1", "127.0.0.2", {}, False),
        ("127.0.0.3", "127.0.0.2", {}, True),
        ("127.0.0.1", "127.0.0.3", {}, True),
        ("127.0.0.1", "127.0.0.3", {"etcd_silent": "yes"}, False),
        ("127.0.0.1", "no address", {}, False),
        ("127.0.0.3", "127.0.0.3", {"status": "connected no u"}, False),
    ],
)
def test_a_listed_peer_outside_the_view_is_noticed(files, resolved, registered, more, is_outside):
    show_view(files, "127.0.0.1", "127.0.0.2")
    entry = base64.b64encode(f'{{"member":"m","address":"{registered}"}}'.encode()).decode()
    for name, text in {"registered": f"damaged\n{entry}", **more}.items():
        files.write(name, text)
    assert has_outsider(peers_of(files, 0, resolved)) == is_outside


def test_a_nameless_peer_outside_the_view_is_noticed_while_it_listens(files):
    show_view(files, "127.0.0.1")
    (files.keep_dir / "peers/galera-3").write_text("127.0.0.3\n")
    with socket.create_server(("127.0.0.3", 0)) as listener:
        peers = peers_of(files, listener.getsockname()[1])
        assert has_outsider(peers)
    assert not has_outsider(peers)


def test_a_peer_is_forgotten_a_week_after_it_left_the_view(files):
    files.write("server_pid", str(os.getpid()))
    for name, days in {"stays": 30, "left-lately": 6, "left-long-ago": 8}.items():
        (file := files.keep_dir / "peers" / name).write_text("10.0.0.7\n")
        os.utime(file, (time.time() - days * 86400,) * 2)
    for view in ("m2,stays", "m2"):
        (files.keep_dir / "view").write_text(f"uuid 1 {view}\n")
        Addresses(files, "").forget_departed()
    kept = {file.name: file.read_text() for file in (files.keep_dir / "peers").iterdir()}
    assert kept == dict.fromkeys(("stays", "left-lately"), "10.0.0.7\n")


def test_a_volume_that_cannot_be_read_hides_no_peer(tmp_path, files):
    (files.keep_dir / "peers/unreadable").mkdir()
    with serving(FakePeers(tmp_path).member("galera-2", "10.0.0.2")) as port:
        assert [answer["member"] for answer in peers_of(files, port).ask_all()] == ["galera-2"]
