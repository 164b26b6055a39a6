"""The repair with which `up` reloads a server's firewall rules, if their service is stopped or outdated."""

from collections.abc import Iterator

from components.host.firewall import PROGRAM_PATH
from components.host.priority import SERVICE
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.members import SSH_SECONDS
from galera_swarm.cli.client.server_faults import Fault
from galera_swarm.cli.operations.repair.plan import Repair
from providers.ssh import connect

#: Starting the service does not start Docker.
_LOAD = f"""set -e
sh {PROGRAM_PATH}
[ -x /usr/local/sbin/{SERVICE} ] || exit 0
if [ -d /run/systemd/system ]; then systemctl restart {SERVICE}; else /usr/local/sbin/{SERVICE} start; fi
"""


def firewall_repair(fault: Fault, host: Host) -> Repair:
    """Return the repair that loads the firewall's rules again, which restarts no container."""

    def load() -> Iterator[str]:
        yield f"{host.name}: loading the firewall's rules"
        with connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
            session.must("sh -s", stdin=_LOAD, doing="loading the firewall's rules", timeout_seconds=120)

    return Repair(fault=f"{host.name}: {fault.text}", action="they are loaded again", carry_out=load)
