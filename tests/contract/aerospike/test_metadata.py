"""Secondary indexes, UDFs and truncations reach every node, and are lost if all restart without a volume."""

from pathlib import Path

import pytest

from providers.aerospike.info_protocol import RefusedError
from tests.contract.aerospike.nodes import Node, cluster, eventually, is_one

pytestmark = pytest.mark.timeout(300)

MODULES = ("sindex", "truncate", "UDF")


def define(node: Node) -> None:
    """Define one item of each kind of metadata."""
    assert node.ask("sindex-create:namespace=test;set=people;indexname=by_age;bin=age;type=numeric") == "ok"
    assert node.ask("truncate:namespace=test;set=old") == "ok"
    assert node.ask("udf-put:filename=sum.lua;content-len=4;content=LS0K") == "ok"


def known(node: Node) -> dict[str, str]:
    """Return all that a node knows; nothing while it does not answer."""
    try:
        return {module: node.ask(f"smd-show:module={module}") for module in MODULES}
    except OSError:
        return {}


def test_metadata_reaches_every_node_and_a_recreated_one(tmp_path: Path) -> None:
    with cluster(tmp_path, "127.11.13", 2) as (first, second):
        eventually("one cluster", lambda: is_one([first, second]))
        define(first)
        there = known(first)
        assert there["sindex"] == "test|people|age|.|I=by_age"
        assert there["truncate"].startswith("test|old=")
        assert "LS0K" in there["UDF"]
        eventually("the other one to know", lambda: known(second) == there)
        for node in (first, second):
            node.stop()
            node.new_container()
            node.start()
            eventually("the new container to know", lambda node=node: known(node) == there)  # type: ignore[misc]


@pytest.mark.parametrize("has_volume", [True, False])
def test_metadata_survives_a_full_restart_only_with_volumes(has_volume: bool, tmp_path: Path) -> None:
    with cluster(tmp_path, f"127.11.{14 + has_volume}", 2) as nodes:
        eventually("one cluster", lambda: is_one(nodes))
        define(nodes[1])
        there = known(nodes[1])
        eventually("the other one to know", lambda: known(nodes[0]) == there)
        for node in nodes:
            node.kill()
            node.new_container(has_volume=has_volume)
        for node in nodes:
            node.start()
        eventually("one cluster again", lambda: is_one(nodes))
        assert known(nodes[0]) == (there if has_volume else dict.fromkeys(MODULES, "<empty>"))


def test_invalid_commands_get_the_real_servers_errors(tmp_path: Path) -> None:
    with cluster(tmp_path, "127.11.16", 1) as (only,):
        eventually("an answer", lambda: bool(only.facts()))
        for command, words in (
            ("smd-show:module=roster", "unknown 'module'"),
            ("truncate:namespace=other;set=old", "namespace not found"),
            ("truncate:namespace=test", "missing 'set'"),
            ("sindex-create:namespace=test;indexname=x", "'type'"),
        ):
            with pytest.raises(RefusedError, match=words):
                only.ask(command)
