"""The command `sandbox status`: one screen with the sandbox's API, its registry and every server."""

import json
from types import SimpleNamespace
from typing import Any

from galera_swarm.sandbox.cli import serving
from galera_swarm.sandbox.cli.control import NotRunningError, control
from galera_swarm.sandbox.cli.directory import servers
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import REGISTRY_ADDRESS, REGISTRY_PORT, Layout, checkout_layout
from galera_swarm.workstation.terminal.layout import Table, show

NOT_RUNNING = 3


def status(options: SimpleNamespace) -> int:
    """Show the state of the sandbox; exit status 3 when the API does not answer."""
    layout, docker = checkout_layout(), Docker()
    report = collect(docker, layout)
    if options.json:
        print(json.dumps(report, indent=2))
    else:
        _show(report)
    return 0 if report["api"]["answers"] else NOT_RUNNING


def collect(docker: Docker, layout: Layout) -> dict[str, Any]:
    """Return the report that `--json` prints. Without the API, the servers' states come from Docker."""
    record = docker.inspect("container", layout.registry_container)
    try:
        guests, health, answers = control("GET", "guests"), control("GET", "health"), True
    except NotRunningError:
        answers, health = False, {"unfinished": 0, "failing": []}
        guests = [_from_docker(docker, layout, each.guest_id, each.fqdn) for each in servers(docker, layout)]
    return {
        "sandbox": layout.sandbox_id,
        "api": {"endpoint": serving.ENDPOINT, "answers": answers, "pid": serving.running(layout), **health},
        "registry": {
            "address": f"http://{REGISTRY_ADDRESS}:{REGISTRY_PORT}",
            "state": record["State"]["Status"] if record else "absent",
        },
        "guests": guests,
    }


def _from_docker(docker: Docker, layout: Layout, guest_id: int, fqdn: str) -> dict[str, Any]:
    record = docker.inspect("container", layout.container(guest_id)) or {}
    hostname, _, domain = fqdn.partition(".")
    return {
        "id": guest_id,
        "hostname": hostname,
        "domain": domain,
        "powerState": str(record.get("State", {}).get("Status", "absent")).upper(),
    }


def _show(report: dict[str, Any]) -> None:
    api, registry = report["api"], report["registry"]
    if api["answers"]:
        print(
            f"API       {api['endpoint']}, process {api['pid']}, {api['unfinished']} transactions in progress"
        )
    else:
        print("API       not running; start it with 'galera-swarm sandbox up'")
    for each in api["failing"]:
        print(f"          transaction {each['id']} ({each['kind']} of {each['guest']}): {each['error']}")
    print(f"registry  {registry['address']}, {registry['state']}")
    if not report["guests"]:
        print("servers   none")
        return
    titles = ("id", "name", "datacenter", "public", "private", "size", "state")
    table = Table(*titles, optional=("private", "public", "size", "datacenter"))
    for guest in report["guests"]:
        table.add_row(*_row(guest))
    show(table)


def _row(guest: dict[str, Any]) -> list[str]:
    size = ""
    if "cpus" in guest:
        disks = "+".join(str(each) for each in guest["disksGb"])
        size = f"{guest['cpus']} CPU, {guest['memoryMb'] / 1024:g} GB, {disks} GB"
    under_way = [each["status"] for each in guest.get("transactions", [])]
    return [
        str(guest["id"]),
        f"{guest['hostname']}.{guest['domain']}",
        guest.get("datacenter") or "",
        guest.get("publicIp") or "",
        guest.get("privateIp") or "",
        size,
        ", ".join([guest["powerState"], *under_way]),
    ]
