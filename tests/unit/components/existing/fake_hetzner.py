"""Runs examples/hetzner on Pulumi's mocks, and prints what it declared.

Hetzner's SDK is not among the development packages: Pulumi would download its plugin for every stack.
Where it is installed it is used, and otherwise classes that register the same types.
"""

import asyncio
import importlib.util
import json
import runpy
import sys
from pathlib import Path
from types import ModuleType
from typing import Any
from unittest import mock

import pulumi
from pulumi.runtime import mocks, stack
from pulumi.runtime.rpc import UNKNOWN, unwrap_rpc_secret
from pulumi.runtime.settings import SETTINGS
from pulumi.runtime.sync_await import _sync_await

from components.preflight import survey
from tests.unit.components.existing.fake_servers import FakeServers
from tests.unit.components.fake_run import without_ceremony
from tests.unit.components.fake_world import World

EXAMPLE = Path(__file__).resolve().parents[4] / "examples" / "hetzner" / "__main__.py"
#: How many of the three servers Hetzner has made already.
MADE = {"up": 3, "growing": 2, "first-preview": 0}


class FakeHetzner(mocks.Mocks):
    """Gives db-N the address 192.0.2.N, and answers for everything else as the fake engine does."""

    def __init__(self, made: int) -> None:
        self.made = made
        self.inputs: dict[tuple[str, str], dict[str, Any]] = {}

    def call(self, args: mocks.MockCallArgs) -> Any:
        return {"outputs": {}}

    def new_resource(self, args: mocks.MockResourceArgs) -> tuple[str, dict[str, Any]]:
        self.inputs[args.typ.rpartition(":")[2], args.name] = args.inputs
        if args.typ == "hcloud:index/server:Server":
            number = int(args.name[-1])
            address = f"192.0.2.{number}" if number <= self.made else UNKNOWN
            return str(number), {**args.inputs, "ipv4Address": address, "ipv4_address": address}
        if args.typ.startswith("hcloud:"):
            return "7", args.inputs
        if args.typ.endswith(":Revisions"):
            return args.name, {"revisions": args.inputs.get("now")}
        if pulumi.runtime.is_dry_run():
            return "", args.inputs
        id_, found = World().made(args.typ, args.name, args.inputs)
        return id_, {**args.inputs, **found}


def _fake_sdk() -> ModuleType:
    def resource(kind: str) -> type:
        class Made(pulumi.CustomResource):
            def __init__(
                self, name: str, /, opts: pulumi.ResourceOptions | None = None, **props: Any
            ) -> None:
                super().__init__(
                    f"hcloud:index/{kind[0].lower()}{kind[1:]}:{kind}",
                    name,
                    {"ipv4_address": None, **props},
                    opts,
                )

        return Made

    sdk = ModuleType("pulumi_hcloud")
    kinds = ("SshKey", "Network", "NetworkSubnet", "PlacementGroup", "Server")
    vars(sdk).update({kind: resource(kind) for kind in kinds}, ServerNetworkArgs=dict)
    return sdk


def main(mode: str) -> None:
    if importlib.util.find_spec("pulumi_hcloud") is None:
        sys.modules["pulumi_hcloud"] = _fake_sdk()
    hetzner, servers = FakeHetzner(MADE[mode]), FakeServers()
    for n in (1, 2, 3):
        servers[f"192.0.2.{n}"].facts = {"address": [f"192.0.2.{n} eth0 1500", f"10.0.0.1{n} enp7s0 1450"]}
    asked: list[str] = []

    def enter(settings: Any, entry: Any, sessions: Any, **_: bool) -> Any:
        asked.append(entry.host)
        return servers.enter(settings, entry, sessions)

    survey._enter = enter
    asyncio.set_event_loop(asyncio.new_event_loop())  # Python 3.14 no longer creates one on demand
    pulumi.runtime.set_mocks(hetzner, project="hetzner-galera", stack="prod", preview=mode != "up")
    # The mocks have no server for resource hooks.
    SETTINGS.callbacks = mock.Mock()
    with without_ceremony():
        runpy.run_path(str(EXAMPLE), run_name="__main__")
        _sync_await(stack.wait_for_rpcs())
    nodes = {
        name: [_text(unwrap_rpc_secret(inputs["ssh"]).get("host")), _text(inputs.get("advertise_address"))]
        for (kind, name), inputs in hetzner.inputs.items()
        if kind == "SwarmNode"
    }
    network = {key: _text(value) for key, value in hetzner.inputs["Network", "network"]["options"].items()}
    print(json.dumps({"surveyed": sorted(asked), "nodes": dict(sorted(nodes.items())), "network": network}))


def _text(value: object) -> str | None:
    return value if isinstance(value, str) and value != UNKNOWN else None


if __name__ == "__main__":
    main(sys.argv[1])
