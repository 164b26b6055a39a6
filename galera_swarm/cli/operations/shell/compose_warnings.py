"""Before `galera-swarm docker stack deploy`, warns of what a Compose file does differently on this swarm.

It refuses a file with which a service could lose its data.
"""

import os
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

from components.host.firewall import PROGRAM_PATH
from components.swarm_service import SERVER_LABEL
from galera_swarm.cli.client.declared import read_declared
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from providers.ssh import SshError

_SECONDS = 40
#: Prints the firewall's values as deployed, and whether the kernel has IPVS or can load it.
_SURVEY = (
    f"grep -sE '^(public_address|public_ports|public_sources)=' {PROGRAM_PATH};"
    " if [ -e /proc/net/ip_vs ] || modprobe -qn ip_vs; then echo ipvs=yes; else echo ipvs=no; fi"
)
#: Docker drops the address from a port, and reports that only in this warning.
_IGNORED_ADDRESS = re.compile(r"ignoring IP-address \((\S+):(\d+)(?:-\d+)?:\d+")
_PINNING = re.compile(r"\s*node\.(id|hostname|labels\.[^=!\s]+)\s*==")


@dataclass(frozen=True, kw_only=True)
class Swarm:
    """What the warnings need to know about the stack.

    names: the DNS names of the stack's services.
    public_ports: the TCP ports that the firewall opens; None if it does not close the others.
    """

    servers: Sequence[str]
    names: frozenset[str]
    public_ports: frozenset[int] | None
    has_ipvs: bool


def check_compose_files(
    words: Sequence[str],
    environment: Mapping[str, str],
    stack: DeployedStack,
    manager: Host,
    servers: list[str],
) -> None:
    """Print the warnings for the arguments of `docker stack deploy`.

    Raises OperationError if a service could move to an empty volume.
    """
    compose: dict[str, Any] = {}
    try:
        compose, remarks = _parsed(compose_files(words), environment)
        for text in warnings(compose, remarks, _survey(stack, manager, servers)):
            print(f"warning: {printable(text)}", file=sys.stderr)
    except (OperationError, SshError, subprocess.TimeoutExpired) as exc:
        print(f"note: the Compose file was not checked for this stack: {exc}", file=sys.stderr)
    _refuse_unplaced_volumes(compose, servers)


def _refuse_unplaced_volumes(compose: Mapping[str, Any], servers: Sequence[str]) -> None:
    """Raise OperationError if the swarm may move a service away from a named volume."""
    unplaced = [
        f"the volume {volume} of service {name}"
        for name, service in (compose.get("services") or {}).items()
        if _place(service) is None
        for volume in _local_volumes(service, compose.get("volumes") or {})
    ]
    if unplaced:
        message = (
            f"nothing was deployed, because {' and '.join(unplaced)} would be empty whenever the swarm moves"
            f" the service. {_pinning_advice(servers)}. If the service already runs, name the server that"
            " `galera-swarm docker service ps SERVICE` shows. If the data may be lost, give the volume no"
            " name."
        )
        raise OperationError(printable(message))


def compose_files(words: Sequence[str]) -> list[str]:
    """Return the values of `-c` and `--compose-file`. Before the word `stack`, `-c` selects a context."""
    files, rest = list[str](), iter(words[words.index("stack") :])
    for word in rest:
        if found := re.fullmatch(r"(?:--compose-file(?:=|$)|-[dq]*c=?)(.*)", word, re.DOTALL):
            files += (found[1] or next(rest, "")).split(",")
    return files


def _parsed(files: Sequence[str], environment: Mapping[str, str]) -> tuple[dict[str, Any], str]:
    """Return the merged files and Docker's remarks about them. Raises OperationError."""
    directory = Path(os.environ.get("GALERA_SWARM_STARTED_IN") or ".")
    # What is read from a pipe here would be missing in the deployment.
    if not files or any(file in ("-", "/dev/stdin") or not (directory / file).is_file() for file in files):
        message = "`-c` does not name a regular file"
        raise OperationError(message)
    done = subprocess.run(
        ["docker", "stack", "config", *(f"--compose-file={file}" for file in files)],
        cwd=directory,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=_SECONDS,
        check=False,
    )
    if done.returncode:
        message = "`docker stack config` failed; the file is invalid, or the client is older than Docker 23"
        raise OperationError(message)
    return yaml.load(done.stdout, yaml.BaseLoader), done.stderr  # noqa: S506 -- it makes only strings


def _survey(stack: DeployedStack, manager: Host, servers: Sequence[str]) -> Swarm:
    """Collect the facts for the warnings from one manager, which represents all servers.

    Raises OperationError or SshError.
    """
    declared = read_declared(stack)
    done = manager.run(_SURVEY, stdin="", timeout_seconds=_SECONDS)
    values = dict(word.partition("=")[::2] for word in shlex.split(done.stdout))
    if declared.failure or "ipvs" not in values:
        raise OperationError(declared.failure or f"{manager.name} did not answer")
    opened = f"{values.get('public_ports', '')} {values.get('public_sources', '')}".split()
    ports = frozenset(int(entry.partition(":")[0]) for entry in opened)
    aliases = (
        alias
        for definition in declared.definitions.values()
        for network in (definition.get("taskSpec") or {}).get("networksAdvanceds") or ()
        for alias in network.get("aliases") or ()
    )
    return Swarm(
        servers=servers,
        names=frozenset((*declared.services, *aliases)),
        public_ports=ports if values.get("public_address") else None,
        has_ipvs=values["ipvs"] == "yes",
    )


def warnings(compose: Mapping[str, Any], remarks: str, swarm: Swarm) -> Iterator[str]:
    """Yield the warnings about a Compose file.

    `compose` is the output of `docker stack config`, with every value as text, and `remarks` is its stderr.
    """
    wanted_addresses = {port: address for address, port in _IGNORED_ADDRESS.findall(remarks)}
    for name, service in (compose.get("services") or {}).items():
        for text in (
            *_taken_names(name, service, compose.get("networks") or {}, swarm),
            *_misleading_ports(service, wanted_addresses, swarm),
            *_needs_of_ipvs(service, swarm),
        ):
            yield f"service {name}: {text}"
    yield from _split_volumes(compose, swarm)


def _local_volumes(service: Mapping[str, Any], volumes: Mapping[str, Any]) -> Iterator[str]:
    for mount in service.get("volumes") or ():
        volume = volumes.get(mount.get("source")) or {}
        is_local = volume.get("driver", "local") == "local" and not volume.get("driver_opts")
        if mount["type"] == "volume" and mount.get("source") and is_local:
            yield mount["source"]


def _place(service: Mapping[str, Any]) -> frozenset[str] | None:
    """Return the constraints that bind it to servers; None if the swarm may move it."""
    deploy = service.get("deploy") or {}
    constraints = (deploy.get("placement") or {}).get("constraints") or ()
    pinning = frozenset("".join(text.split()) for text in constraints if _PINNING.match(text))
    return pinning if pinning or deploy.get("mode") == "global" else None


def _pinning_advice(servers: Sequence[str]) -> str:
    return (
        "Give every service that uses it the same entry in deploy.placement.constraints:"
        f" node.labels.{SERVER_LABEL}=={servers[0]}"
    )


def _split_volumes(compose: Mapping[str, Any], swarm: Swarm) -> Iterator[str]:
    users: dict[str, dict[str, frozenset[str]]] = defaultdict(dict)
    for name, service in (compose.get("services") or {}).items():
        if (place := _place(service)) is not None:
            for volume in _local_volumes(service, compose.get("volumes") or {}):
                users[volume][name] = place
    for volume, places in users.items():
        if len(swarm.servers) > 1 and len({*places.values()}) > 1:
            yield (
                f"volume {volume}: the services {', '.join(places)} are placed differently, and share its"
                f" files only on the same server. {_pinning_advice(swarm.servers)}"
            )


def _taken_names(
    name: str, service: Mapping[str, Any], networks: Mapping[str, Any], swarm: Swarm
) -> Iterator[str]:
    """Warn of a name that one of the stack's services already has.

    A service can reach the stack's network only as an external one.
    """
    for network, options in (service.get("networks") or {"default": None}).items():
        if (networks.get(network) or {}).get("external") == "true":
            aliases = options.get("aliases") or () if isinstance(options, dict) else ()
            for taken in sorted(swarm.names.intersection(map(str.lower, (name, *aliases)))):
                yield (
                    f"a service of galera-swarm is also called {taken}, and on the network {network} this one"
                    " would get some of its connections. Choose another name."
                )


def _misleading_ports(
    service: Mapping[str, Any], wanted_addresses: Mapping[str, str], swarm: Swarm
) -> Iterator[str]:
    for port in service.get("ports") or ():
        if not (number := port.get("published")):
            continue
        is_tcp = port.get("protocol", "tcp") == "tcp"
        is_closed = swarm.public_ports is not None and not (is_tcp and int(number) in swarm.public_ports)
        if number in wanted_addresses:
            reach = "the private network" if is_closed else "every address of the servers"
            yield (
                f"a swarm cannot bind port {number} to {wanted_addresses[number]}, so it answers on {reach}."
                " Remove the port if only other containers need it."
            )
        elif is_closed:
            remedy = "To open it, add it to host.publicPorts." if is_tcp else "Only TCP ports can be opened."
            yield f"the firewall closes port {number} on the public addresses. {remedy}"


def _needs_of_ipvs(service: Mapping[str, Any], swarm: Swarm) -> Iterator[str]:
    if swarm.has_ipvs:
        return
    if (service.get("deploy") or {}).get("endpoint_mode") != "dnsrr":
        yield "the kernel lacks IPVS, so nothing answers at its name. Set deploy.endpoint_mode: dnsrr."
    for port in service.get("ports") or ():
        if port.get("mode") != "host":
            published = f", published: {port['published']}" if port.get("published") else ""
            yield (
                "the kernel lacks IPVS, so an ingress port does not answer. Write it as"
                f" {{target: {port['target']}{published}, mode: host}}."
            )
