"""Connectivity checks: between servers at full packet size, to registries, and across the overlay network.

They are part of the preflight in `up` and `doctor`. A `Contact` is a server with an open SSH session. The
probes print `blocked PEER PORT`, `too-large PEER` (only small pings pass), `no-echo PEER`, `untested PEER`
(ping is missing), `registry NAME` (unreachable), and `overlay PID ADDRESS MTU` for a container.
"""

import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

from components.host.script import shell
from components.preflight.contact import Contact
from galera_swarm.settings import Settings
from providers.server_checks import Facts, Finding
from providers.ssh import SshError
from providers.swarm.image_tags import HUB, split

_SWARM_PORTS = (2377, 7946)
#: A closed port in every container: the refusal shows that TCP works, and no service logs the attempt.
_CLOSED_PORT = 9
_SECONDS = 60.0


def for_each[T](servers: Sequence[T], work: Callable[[T], Sequence[Finding]]) -> list[Finding]:
    """Return the findings of all servers, in their order; the work runs in parallel."""
    with ThreadPoolExecutor(max_workers=max(1, len(servers))) as pool:
        return [finding for found in pool.map(work, servers) for finding in found]


def paths(
    source: Contact, peers: Mapping[Contact, str], mtu: int, settings: Settings, *, skip_ports: Sequence[str]
) -> list[Finding]:
    """Test the paths from one server to the private addresses of its peers.

    skip_ports: peers that run the stack's firewall, which does not admit this server yet.
    """
    calls = [
        ["try_peer", peer.name, address, mtu, *(() if peer.name in skip_ports else _SWARM_PORTS)]
        for peer, address in peers.items()
    ]
    by_name = {peer.name: (peer, address) for peer, address in peers.items()}
    return _probe(source, calls, lambda facts: _of_paths(source.name, facts, by_name, mtu, settings))


def _of_paths(
    name: str, facts: Facts, peers: Mapping[str, tuple[Contact, str]], mtu: int, settings: Settings
) -> Iterator[Finding]:
    blocked = sorted({line.split()[0] for line in facts.all("blocked")})
    for other in blocked:
        peer, address = peers[other]
        ports = " and ".join(
            sorted(line.split()[1] for line in facts.all("blocked") if line.split()[0] == other)
        )
        where = (
            f"in {peer.facts.one('firewall')} on {other}"
            if peer.facts.one("firewall")
            else "in every firewall"
        )
        fix = (
            f"check privateIp, and allow 2377/tcp, 7946/tcp, 7946/udp and {settings.swarm.data_path_port}/udp"
            f"{' and ESP' if settings.network.encrypted else ''} between the servers {where}"
        )
        yield Finding(name, "network", f"it cannot reach {other} at {address} on TCP {ports}", fix)
    for other in sorted(facts.all("too-large")):
        problem = f"packets of {mtu} bytes do not reach {other}, though small ones do"
        fix = "set network.mtu to the MTU of the network between them, before the first `up`"
        yield Finding(name, "network", problem, fix)
    if untested := sorted({*facts.all("no-echo"), *facts.all("untested")} - {*blocked}):
        problem = f"the packet size to {', '.join(untested)} could not be tested"
        yield Finding(
            name, "network", problem, "install ping, and allow ICMP between the servers", is_warning=True
        )


def sources(server: Contact, registry: str, settings: Settings) -> list[str]:
    """Return the URLs from which the server's Docker would pull a registry's images, in its order."""
    own = (server.facts.info.get("RegistryConfig") or {}).get("Mirrors") or ()
    mirrors = [url.rstrip("/") for url in (*own, *settings.host.registry_mirrors) if registry == HUB]
    return [*dict.fromkeys(mirrors), f"https://{registry}"]


def registries(server: Contact, settings: Settings) -> list[Finding]:
    """Require a connection to the registry, or a mirror, of each image that the server lacks."""
    if server.facts.info.get("HttpsProxy"):
        return []
    calls = []
    for registry in sorted({split(image)[0] for image in server.facts.all("missing-image")}):
        urls = [urlsplit(url) for url in sources(server, registry, settings)]
        ways = [(url.hostname, url.port or (80 if url.scheme == "http" else 443)) for url in urls]
        calls.append(["try_registry", registry, *(part for way in ways for part in way)])
    fix = "give it a route and DNS to there, set host.registryMirrors, or load the images yourself"
    return _probe(
        server,
        calls,
        lambda facts: (
            Finding(server.name, "registry", f"it cannot reach {registry}", fix)
            for registry in facts.all("registry")
        ),
    )


def overlay(servers: Sequence[Contact], settings: Settings) -> list[Finding]:
    """Test full-size packets and TCP, which faulty offloading breaks, between a container on each server.

    `places` has the PID, address and MTU of each server's container. `locate` fills it, and `cross` probes
    the other containers from that container's network namespace.
    """
    places: dict[str, list[str]] = {}

    def locate(server: Contact) -> list[Finding]:
        def note(facts: Facts) -> Iterator[Finding]:
            if facts.one("overlay"):
                places[server.name] = facts.one("overlay").split()
            return iter(())

        return _probe(server, [["tell_overlay", settings.network.name]], note)

    def cross(server: Contact) -> list[Finding]:
        pid, _, mtu = places[server.name]
        calls = [
            ["try_peer", name, at[1], mtu, _CLOSED_PORT] for name, at in places.items() if name != server.name
        ]
        head = f"inside=(nsenter -t {int(pid)} -n)"
        return _probe(server, calls, lambda facts: _of_overlay(server.name, facts, settings), head)

    found = for_each([server for server in servers if server.facts.info], locate)
    return found + for_each([server for server in servers if server.name in places], cross)


def _of_overlay(name: str, facts: Facts, settings: Settings) -> Iterator[Finding]:
    for other in sorted({line.split()[0] for line in facts.all("blocked")}):
        fix = (
            f"allow {settings.swarm.data_path_port}/udp between the servers; on VMware also run"
            " `ethtool -K <interface> tx-checksum-ip-generic off`"
        )
        yield Finding(name, "overlay", f"its containers cannot reach those on {other}", fix)
    for other in sorted(facts.all("too-large")):
        fix = "raise the MTU between the servers, or move the data to a stack with a lower network.mtu"
        yield Finding(name, "overlay", f"full-size packets do not reach the containers on {other}", fix)


def _probe(
    server: Contact,
    calls: Sequence[Sequence[object]],
    judge: Callable[[Facts], Iterator[Finding]],
    head: str = "",
) -> list[Finding]:
    """Run functions of reach.sh on the server, all at once.

    calls: each function with its arguments. judge: turns their output into findings. head: a line to run
    first.
    """
    if not calls:
        return []
    lines = [f"{shlex.join(map(str, call))} </dev/null &" for call in calls]
    script = "\n".join([shell("reach"), head, *lines, "wait\n"])
    try:
        facts = server.session.run("bash -s", stdin=script, timeout_seconds=_SECONDS).stdout
    except SshError as exc:
        return [Finding(server.name, "login", str(exc), "run this again")]
    return list(judge(Facts.parse(facts)))
