"""The Galera segments of members in a cluster that spans several datacenters.

A segment is Galera's number for the members in one datacenter. Containers get it as an environment variable.
"""

from collections.abc import Mapping

from galera_swarm.settings import Settings, datacenters

#: The template covers servers in blocks of this size, so that a scale-up within a block restarts no member.
_STEP = 8


def segments_of_servers(settings: Settings) -> dict[str, int]:
    """Return each server's segment by its name; empty if the cluster does not use segments."""
    segments = datacenters.segments(settings.config)
    return {server.name: segments[server.datacenter] for server in settings.servers} if segments else {}


def segment_variable(segments: Mapping[str, int], server: str) -> dict[str, str]:
    """Return the environment of a container that is pinned to that server."""
    return {datacenters.SEGMENT: str(segments[server])} if segments else {}


def segment_template(settings: Settings) -> dict[str, str]:
    """Return the environment of a service with tasks on many servers, as a template that Swarm expands.

    For example: `{{if eq .Node.Hostname "db-1" "db-3"}}7{{else if eq .Node.Hostname
    "db-2"}}9{{else}}0{{end}}`.
    """
    servers, segments = settings.config.servers, datacenters.segments(settings.config)
    if not segments:
        return {}
    hosts: dict[int, list[str]] = {}
    for name, datacenter in servers.places(servers.count + -servers.count % _STEP).items():
        if datacenter in segments:
            hosts.setdefault(segments[datacenter], []).append(f'"{name}"')
    cases = [f"if eq .Node.Hostname {' '.join(hosts[number])}}}}}{number}" for number in sorted(hosts)]
    return {datacenters.SEGMENT: "{{" + "{{else ".join(cases) + "{{else}}0{{end}}"}
