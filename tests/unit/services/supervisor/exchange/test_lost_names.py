"""Members that reach each other although DNS has lost their names."""

from tests.unit.services.galera.peers import asked, three
from tests.unit.services.galera.shell import FakePeers, Shell


def acquainted(peers: FakePeers) -> list[Shell]:
    """Return three members that have reached each other, and then lost DNS."""
    members = three(peers)
    for member in members[:2]:
        asked(member)
    peers.program("getent", "exit 2")
    return members


def moved(peers: FakePeers, member: Shell, address: str) -> Shell:
    """Return the member in a new container, with the addresses that its volume holds."""
    peers.cut(member.address)
    again = peers.member(member.name, address)
    (member.keep / "peers").rename(again.keep / "peers")
    return again


def test_a_peer_is_remembered_as_client_or_server(peers: FakePeers) -> None:
    first, _, only_answered = acquainted(peers)
    assert set(asked(first)) == {"galera-2", "galera-3"}
    assert set(asked(only_answered)) == {"galera-1", "galera-2"}


def test_two_that_moved_find_each_other_through_the_third(peers: FakePeers) -> None:
    first, two, _ = acquainted(peers)
    first, two = moved(peers, first, "10.0.0.11"), moved(peers, two, "10.0.0.12")
    assert set(asked(first)) == set(asked(two)) == {"galera-3"}
    assert asked(two)["galera-1"]["address"] == "10.0.0.11"
    assert asked(first)["galera-2"]["address"] == "10.0.0.12"
    assert first.run("read_known_peers; echo $result") == "10.0.0.12,10.0.0.3"


def test_a_remembered_address_counts_for_whoever_answers_there(peers: FakePeers) -> None:
    first, two, three_ = acquainted(peers)
    (two.run_dir / "exchange_token").write_text("of another cluster\n")
    (first.keep / "peers" / "galera-9").write_text(f"{three_.address}\n")
    (first.keep / "peers" / "galera-8").write_text(f"{first.address}\n")
    assert len(first.run("query_all_peers").splitlines()) == 1
    assert set(asked(first)) == {"galera-3"}


def test_a_client_without_the_token_is_not_remembered(peers: FakePeers) -> None:
    first, two, _ = three(peers)
    (first.run_dir / "exchange_token").write_text("another\n")
    asked(first)
    assert list((two.keep / "peers").iterdir()) == []


def test_a_damaged_record_is_left_out_of_the_answer(peers: FakePeers) -> None:
    first, two, _ = acquainted(peers)
    (two.keep / "peers" / "galera-3").write_bytes(b"$(x) \xff\n")
    assert asked(first)["galera-2"]["peers"] == first.address
