"""Which data a reboot would delete, according to a fake state."""

import base64
import json
from unittest.mock import Mock

import pytest

from operations.drill.plan import plan
from operations.last_copy import in_memory, only_copies
from settings.default_tls import _LABEL
from tests.unit.operations.test_drill import MEMBER, outputs


@pytest.mark.parametrize(
    ("storage", "copies", "is_lost"), [("memory", 1, True), ("memory", 2, False), ("device", 1, False)]
)
def test_namespaces_are_read_from_the_deployed_files(storage, copies, is_lost) -> None:
    conf = f"namespace a {{\n replication-factor {copies}\n storage-engine {storage} {{ data-size 9M }}\n}}"
    data = {"plaintext": json.dumps(base64.b64encode(conf.encode()).decode())}
    file = {"type": "docker:index/secret:Secret", "urn": "urn::node-1-conf", "inputs": {"data": data}}
    shown = outputs(aerospike={"nodes": [{"node": f"node-{n}", "server": f"db-{n}"} for n in (1, 2)]})
    fake_stack = Mock(resources=lambda **_: [file])
    assert list(only_copies(fake_stack, shown)) == ["db-1"] * is_lost
    assert bool(in_memory(fake_stack, shown)) == (storage == "memory")


@pytest.mark.parametrize(
    ("storage", "members", "is_lost"),
    [("ephemeral", 1, True), ("ephemeral", 2, False), ("persistent", 1, False)],
)
def test_a_single_ephemeral_member_is_an_only_copy(storage, members, is_lost) -> None:
    spec = {
        "labels": [{"label": _LABEL}],
        "taskSpec": {"containerSpec": {"env": {"GALERA_STORAGE": storage}}},
    }
    fake_stack = Mock(resources=lambda: [{"type": "docker:index/service:Service", "outputs": spec}])
    assert list(only_copies(fake_stack, outputs(members))) == ["db-1"] * is_lost


def test_a_drill_does_not_reboot_the_only_copy() -> None:
    found = plan(outputs(), [MEMBER], safe=False, only_copy="namespace a")
    assert [one.name for one in found if one.skipped] == ["reboot"]
