"""The docker plugin's diff of a network with options, which needs no swarm and no encrypting kernel."""

import subprocess
from collections.abc import Iterator, Mapping
from typing import Any

import grpc
import pytest
from google.protobuf import struct_pb2
from pulumi.runtime.proto import provider_pb2, provider_pb2_grpc

from galera_swarm.workstation.checkout import PULUMI_HOME, plugin_versions
from tests.unit.components.stacks import NETWORK, Stacks

pytestmark = pytest.mark.e2e

#: What swarm adds to the options that a network is given.
ADDED = {"com.docker.network.driver.overlay.vxlanid_list": "4097"}
EVERY = {"network.mtu": 1400, "network.encrypted": True}


@pytest.fixture(scope="module")
def plugin() -> Iterator[provider_pb2_grpc.ResourceProviderStub]:
    """Yield the plugin as Pulumi runs it, without a Docker daemon behind it."""
    name = f"resource-docker-v{plugin_versions()['docker']}"
    command = [str(PULUMI_HOME / "plugins" / name / "pulumi-resource-docker"), "127.0.0.1:1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
        assert process.stdout is not None
        with grpc.insecure_channel(f"127.0.0.1:{process.stdout.readline().strip()}") as channel:
            yield provider_pb2_grpc.ResourceProviderStub(channel)
        process.terminate()


@pytest.fixture(scope="module")
def stacks(tmp_path_factory: pytest.TempPathFactory) -> Stacks:
    """Return what the program gives to the plugin."""
    return Stacks(tmp_path_factory.mktemp("project"))


def struct(value: Mapping[str, Any]) -> struct_pb2.Struct:
    made = struct_pb2.Struct()
    made.update(value)
    return made


@pytest.mark.parametrize(
    ("added", "unallocated"),
    [(ADDED, {}), ({}, {}), ({}, {"driver": "", "ipamDriver": "", "options": {}})],
    ids=["read back", "not read back", "read before the swarm had allocated it"],
)
@pytest.mark.parametrize(
    ("before", "after", "is_replaced"),
    [
        ({}, {}, False),
        ({"network.mtu": 1400}, {"network.mtu": 1400}, False),
        ({"network.encrypted": True}, {"network.encrypted": True}, False),
        (EVERY, EVERY, False),
        ({"network.mtu": 1400}, {"network.mtu": 1300}, True),
        ({"network.mtu": 1400}, EVERY, True),
    ],
    ids=str,
)
def test_only_another_setting_replaces_the_network(
    plugin: provider_pb2_grpc.ResourceProviderStub,
    stacks: Stacks,
    before: dict[str, Any],
    after: dict[str, Any],
    is_replaced: bool,
    added: dict[str, str],
    unallocated: dict[str, str],
) -> None:
    (old,) = stacks.deployed(before).of_type(NETWORK)
    (new,) = stacks.deployed(after).of_type(NETWORK)
    state = {**old.plain, "id": "n1", "options": {**old.plain.get("options", {}), **added}, **unallocated}
    judged = plugin.Diff(
        provider_pb2.DiffRequest(
            id="n1",
            urn=new.urn,
            old_inputs=struct(old.plain),
            olds=struct(state),
            news=struct(new.plain),
            ignoreChanges=new.ignore_changes,
        )
    )
    assert not judged.replaces, judged
    assert (new.replacement_trigger != old.replacement_trigger) == is_replaced
