"""Tests when an Aerospike node or an ephemeral member may restart."""

from contextlib import nullcontext
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from providers import restart_check
from providers.aerospike import AerospikeError, JoinedNodeProvider, joined_node, nodes
from providers.aerospike.info_protocol import InfoError
from providers.aerospike.restart_check import NodeCopiesProvider
from providers.galera import restart_check as members
from providers.galera.upgrade_path import MemberRun
from providers.ssh import SshError
from tests.unit.providers.aerospike.views import VIEW

NODE = {"service": "a-1", "ssh": {}, "port": 3000.0, "size": 2.0, "restarts": True}


@pytest.mark.parametrize(
    ("answer", "refusal"),
    [
        (VIEW, ""),
        (InfoError("down"), ""),
        (replace(VIEW, size=1), "1 of 2 nodes"),
        (replace(VIEW, remaining=7), "7 partitions"),
        (replace(VIEW, is_member=False), "forming"),
        (SshError("no route"), "cannot be queried"),
    ],
)
def test_a_node_needs_a_complete_and_stable_cluster(
    monkeypatch: pytest.MonkeyPatch, answer: Any, refusal: str
) -> None:
    monkeypatch.setattr(restart_check, "RECOVERY_SECONDS", -1.0)
    monkeypatch.setattr(
        nodes.Nodes, "session", Mock(side_effect=answer if isinstance(answer, SshError) else None)
    )
    monkeypatch.setattr(nodes, "query_view", Mock(side_effect=[answer]))
    with pytest.raises(AerospikeError, match=refusal) if refusal else nullcontext():
        NodeCopiesProvider().create(NODE)
    NodeCopiesProvider().create(NODE | {"restarts": False})
    monkeypatch.setenv("GALERA_SWARM_RESTART", "anyway")
    NodeCopiesProvider().create(NODE)


def test_nodes_that_have_not_changed_yet_are_queried_on_the_former_port(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(nodes.Nodes, "session", Mock())
    monkeypatch.setattr(nodes, "query_view", query_view := Mock(return_value=VIEW))
    monkeypatch.setattr(joined_node._Wait, "until_joined", lambda self: self._nodes.views()["b"])
    news = {"node": "b", "port": 3010.0, "nodes": [{"node": name, "ssh": {}} for name in "abc"]}
    JoinedNodeProvider().update("b", news | {"port": 3000.0}, news)
    assert {call.args[1:] for call in query_view.call_args_list} == {(3010, "a"), (3010, "b"), (3000, "c")}


@pytest.mark.parametrize(
    ("server", "second", "is_safe"),
    [
        ("b", {"image": "mariadb"}, True),
        ("a", {"image": "mariadb"}, False),
        ("b", {}, False),
        ("b", {"image": "mariadb", "lacks": "is Joining, Primary"}, False),
    ],
)
def test_ephemeral_members_need_two_servers_with_the_data(
    monkeypatch: pytest.MonkeyPatch, server: str, second: dict[str, Any], is_safe: bool
) -> None:
    runs = [MemberRun(member="one", image="mariadb"), MemberRun(member="two", **second)]
    monkeypatch.setattr(members, "member_runs", lambda _: runs)
    props = {"members": [{"ssh": {"host": host}} for host in ("a", server)]}
    assert (members.MemberCopiesProvider().danger(props) == "") is is_safe
