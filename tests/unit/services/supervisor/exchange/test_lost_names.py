"""Members that reach each other although DNS has lost their names."""

from tests.unit.services.supervisor.exchange.fake_network import FakeNetwork, Host


def acquainted(network: FakeNetwork) -> list[Host]:
    """Return three members that have reached each other, and then lost DNS."""
    hosts = network.three()
    for host in hosts[:2]:
        host.asked()
    network.has_dns = False
    return hosts


def moved(network: FakeNetwork, host: Host, address: str) -> Host:
    """Return the member in a new container, with the addresses that its volume holds."""
    network.cut(host)
    again = network.add(host.state.name, address)
    (host.volume.keep / "peers").rename(again.volume.keep / "peers")
    return again


def test_a_peer_is_remembered_as_client_or_server(network: FakeNetwork) -> None:
    first, _, only_answered = acquainted(network)
    assert set(first.asked()) == {"galera-2", "galera-3"}
    assert set(only_answered.asked()) == {"galera-1", "galera-2"}


def test_two_that_moved_find_each_other_through_the_third(network: FakeNetwork) -> None:
    first, second, _ = acquainted(network)
    first, second = moved(network, first, "127.0.1.11"), moved(network, second, "127.0.1.12")
    assert set(first.asked()) == set(second.asked()) == {"galera-3"}
    assert second.asked()["galera-1"]["address"] == "127.0.1.11"
    assert first.asked()["galera-2"]["address"] == "127.0.1.12"
    assert first.volume.peer_addresses() == ["127.0.1.12", "127.0.1.3"]


def test_a_remembered_address_counts_for_whoever_answers_there(network: FakeNetwork) -> None:
    first, second, third = acquainted(network)
    second.use_token("of another cluster")
    first.volume.write("peers/galera-9", third.address)
    first.volume.write("peers/galera-8", first.address)
    assert [answer["member"] for answer in first.answers()] == ["galera-3"]


def test_a_client_without_the_token_is_not_remembered(network: FakeNetwork) -> None:
    first, second, _ = network.three()
    first.use_token("another")
    first.asked()
    assert second.address in network.dialled
    assert list((second.volume.keep / "peers").iterdir()) == []


def test_a_damaged_record_is_left_out_of_the_answer(network: FakeNetwork) -> None:
    first, second, _ = acquainted(network)
    (second.volume.keep / "peers/galera-3").write_bytes(b"$(x) \xff\n")
    assert first.asked()["galera-2"]["peers"] == first.address
