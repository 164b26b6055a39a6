"""Lets `galera-swarm status` connect to each database address from another server, as a client would."""

import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass, replace

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.outputs import Outputs, has_one_writer
from galera_swarm.services.agent_common.greeting import NO_CONNECTION, SECONDS, greeting_fault
from providers.ssh import Session

#: Prints HOST:PORT, and then the error, or "connected" and the database server's greeting in hex.
_PROBE = f"""
probe() {{
    echo "$1:$2 $(LC_ALL=C timeout {SECONDS} bash -c 'exec 3<>"/dev/tcp/$0/$1" || exit; echo connected
        dd bs=200 count=1 <&3 2>/dev/null | od -An -v -tx1' "$1" "$2" 2>&1 | tr '\\n' ' ')"
}}
"""


@dataclass(frozen=True, kw_only=True)
class Probe:
    """A test of one address.

    role: writer, reader or a member's name. server: the one with the address; empty for the virtual IP.

    source: the server that connects. problem: empty once a member has answered.
    """

    role: str
    address: str
    server: str
    source: str
    problem: str = "not checked, since that server did not report"


def planned_probes(outputs: Outputs) -> list[Probe]:
    """Return the probes of each server's addresses, which run on the next server.

    The virtual IP is probed from two servers, since one of them may hold it.
    """
    servers, balancer = hosts(outputs), outputs.get("loadBalancer", {})
    homes = {member: name for name, host in servers.items() for member in host.members}
    ports = {"writer": balancer.get("writer", []), "reader": balancer.get("reader", [])}
    found = [
        (role, endpoint["host"], endpoint["port"], endpoint["server"])
        for role in ports
        for endpoint in ports[role]
    ]
    if has_one_writer(outputs) or not found:
        found += dict.fromkeys(
            ("writer" if balancer else entry["member"], entry["host"], entry["port"], homes[entry["member"]])
            for entry in outputs.get("database", {}).get("endpoints", ())
            if entry["member"] in homes
        )
    ring = list(dict.fromkeys(server for *_, server in found))
    ring = ring if len(ring) > 1 else list(dict.fromkeys([*ring, *servers]))
    sources = {name: [ring[(at + 1) % len(ring)]] for at, name in enumerate(ring)} | {"": ring[:2]}
    if address := balancer.get("virtualIp"):
        found += [(role, address, listed[0]["port"], "") for role, listed in ports.items()]
    return [
        Probe(role=role, address=f"{host}:{int(port)}", server=server, source=source)
        for role, host, port, server in found
        for source in sources[server]
    ]


def run_probes(session: Session, probes: Sequence[Probe]) -> tuple[Probe, ...]:
    """Run all probes at once, on their source. Raises SshError."""
    calls = "".join(f"probe {shlex.join(probe.address.rsplit(':', 1))} &\n" for probe in probes)
    done = session.run(f"bash -c {shlex.quote(f'{_PROBE}{calls}wait')}", timeout_seconds=3 * SECONDS)
    output = dict(line.partition(" ")[::2] for line in done.stdout.splitlines())
    return tuple(
        replace(probe, problem=_problem(output[probe.address])) if probe.address in output else probe
        for probe in probes
    )


def _problem(output: str) -> str:
    if connected := re.search("connected([ 0-9a-f]*)", output):
        return greeting_fault(bytes.fromhex(" ".join(re.findall(r"\w\w", connected[1]))))
    return NO_CONNECTION.format(output.rpartition(":")[2].strip() or "timed out")
