"""The pure parts of the sandbox's fake Aerospike: its configuration file, and partition assignment."""

from itertools import permutations
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from galera_swarm.sandbox.images.aerospike.standin import partitions
from galera_swarm.sandbox.images.aerospike.standin.cluster import Cluster, Made, Pulse
from galera_swarm.sandbox.images.aerospike.standin.conf import ConfError, read
from galera_swarm.sandbox.images.aerospike.standin.mesh import Mesh
from galera_swarm.sandbox.images.aerospike.standin.metadata import Metadata


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("service {\n  cluster-nam x\n}", "line 2: cluster-nam is not known in service"),
        ("network {\n info {\n  port 3003\n }\n", "never ended"),
        ("}", "line 1: nothing is open"),
        ("service {\n cluster-name\n}", "line 2: cluster-name has no value"),
        ("service {\n cluster-name a\n node-id 1\n}", "one namespace"),
        ("service {\n cluster-name a\n}\nnamespace b {\n replication-factor 1\n}", "node-id"),
    ],
)
def test_a_wrong_file_is_refused_with_its_line(tmp_path: Path, text: str, words: str) -> None:
    path = tmp_path / "aerospike.conf"
    path.write_text(text)
    with pytest.raises(ConfError, match=words):
        read(path)


NODES = st.lists(st.integers(1, 99), min_size=1, max_size=5, unique=True).map(tuple)


@settings(deadline=None, max_examples=25)
@given(nodes=NODES, copies=st.integers(1, 3), data=st.data())
def test_every_partition_has_its_copies_on_nodes_that_stay(
    nodes: tuple[int, ...], copies: int, data: st.DataObject
) -> None:
    leaving = data.draw(st.sets(st.sampled_from(nodes), max_size=max(0, len(nodes) - copies)))
    found = partitions.assigned(nodes, frozenset(leaving), copies)
    assert sum(held.bit_count() for held in found.values()) == 4096 * min(copies, len(nodes))
    assert all(found[node] == 0 for node in leaving)


@given(bits=st.integers(0, 2**40), count=st.integers(0, 41))
def test_first_returns_a_subset_of_the_given_size(bits: int, count: int) -> None:
    taken = partitions.first(bits, count)
    assert taken & ~bits == 0
    assert taken.bit_count() == min(count, bits.bit_count())


def _node(number: int, copies: int = 1) -> Cluster:
    pulse = Pulse(number, 1, f"n{number}:3002", "", is_quiescing=False, made=Made(), held=0)
    return Cluster(pulse, copies=copies, interval=0.1, timeout=10, rate=4096)


@pytest.mark.parametrize("copies", [1, 2])
@pytest.mark.parametrize("delay", range(9))
def test_a_node_that_starts_while_the_first_cluster_forms_counts_no_loss(copies: int, delay: int) -> None:
    nodes = [_node(number, copies) for number in range(1, copies + 3)]
    for tenth in range(30):
        running = nodes if tenth >= delay else nodes[:-1]
        for node, peer in permutations(running, 2):
            node.hear(peer.own, tenth / 10)
        for node in running:
            node.tick(tenth / 10)
    assert [node.lost for node in nodes] == [0] * len(nodes)
    assert sum(node.own.held.bit_count() for node in nodes) == 4096 * copies


def test_a_heartbeat_introduces_unknown_peers_and_does_not_circulate(tmp_path: Path) -> None:
    (tmp_path / "smd").mkdir()
    meshes = {f"n{number}": Mesh(_node(number), Metadata(tmp_path), "unit", [], 0.1) for number in (1, 2, 3)}
    sent = []
    for mesh in meshes.values():
        mesh.connection_made(SimpleNamespace(sendto=lambda data, target: sent.append((data, target[0]))))
        meshes["n1"].cluster.hear(mesh.cluster.own, 0)
    meshes["n1"]._beat()
    for count, (data, target) in enumerate(sent):
        assert count < 20
        meshes[target].datagram_received(data, ("", 0))
    assert [len(mesh.cluster.peers) for mesh in meshes.values()] == [2, 2, 2]


def test_a_recluster_waits_for_a_fresh_heartbeat_from_each_node() -> None:
    """A heartbeat sent before the request does not show whether its node was quiesced since."""
    first, second = _node(1), _node(2)
    for tenth in range(20):
        now = tenth / 10
        first.hear(second.own, now)
        second.hear(first.own, now)
        first.tick(now)
        second.tick(now)
    assert first.made.key == second.made.key != 0
    before = second.made.key
    late = first.own
    first.quiesce(is_quiescing=True)
    second.recluster()
    second.hear(late, 2.1)
    second.tick(2.1)
    assert second.made.key == before
    first.hear(second.own, 2.2)
    second.hear(first.own, 2.2)
    second.tick(2.2)
    assert second.made.key != before
    assert second.made.quiesced == {1}
