"""The check in `galera-swarm doctor` that the servers' network can carry `loadBalancer.virtualIp`.

`views` reads each server's network and keepalived over SSH; `unfit` and `broken` find the faults in that.
"""

from collections.abc import Mapping, Sequence

from components.preflight.contact import Contact
from galera_swarm.settings import Settings
from providers.load_balancer.virtual_ip import CHECK, broken, unfit, views
from providers.server_checks import Finding
from providers.ssh import SshError


def findings(servers: Sequence[Contact], private_ips: Mapping[str, str], settings: Settings) -> list[Finding]:
    """Check the interfaces and routes and, once keepalived is set up, whether it works."""
    address = settings.load_balancer.address
    if not address or not servers:
        return []
    sessions = {server.name: server.session for server in servers}
    known = {name: private_ips[name] for name in sessions}
    try:
        seen = views(sessions, known, address, settings.load_balancer.stats_port)
    except SshError as exc:
        return [Finding(servers[0].name, CHECK, str(exc), "run this again")]
    is_set_up = any(view.configured for view in seen.values())
    return [*unfit(seen, address), *(broken(seen, address) if is_set_up else ())]
