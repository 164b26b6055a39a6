"""What members are told when the cluster spans several datacenters."""

from collections.abc import Mapping

from settings import Settings, datacenters

#: Homogeneous members learn the segments of this many servers at a time, so that growth restarts none.
_STEP = 8


def segments_of_servers(settings: Settings) -> dict[str, int]:
    """Each server's segment by its name; empty if the cluster does not use segments."""
    segments = datacenters.segments(settings.config)
    return {server.name: segments[server.datacenter] for server in settings.servers} if segments else {}


def segment_variable(segments: Mapping[str, int], server: str) -> dict[str, str]:
    """The environment of a container that is pinned to that server."""
    return {datacenters.SEGMENT: str(segments[server])} if segments else {}


def segment_template(settings: Settings) -> dict[str, str]:
    """The same for a service whose tasks run on many servers: the swarm fills it in for each task."""
    servers, segments = settings.config.servers, datacenters.segments(settings.config)
    if not segments:
        return {}
    hosts: dict[int, list[str]] = {}
    for name, datacenter in servers.places(servers.count + -servers.count % _STEP).items():
        if datacenter in segments:
            hosts.setdefault(segments[datacenter], []).append(f'"{name}"')
    cases = [f"if eq .Node.Hostname {' '.join(hosts[number])}}}}}{number}" for number in sorted(hosts)]
    return {datacenters.SEGMENT: "{{" + "{{else ".join(cases) + "{{else}}0{{end}}"}
