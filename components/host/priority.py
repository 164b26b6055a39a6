"""CPU and memory priority for members and load balancers.

A swarm service has no CPU weight (a reservation only places tasks), and Pulumi's Docker provider cannot set
its OOM score. A program on each server therefore sets both whenever such a container starts. It also sets
the container's sysctls, since that provider could add them to an existing service only by replacing it.

The same program loads the firewall's rules again after a flush, and exports the server's state for alerts.
It runs outside the members' memory limits, so it also kills a database server that has run out of memory.
"""

from components.dead_peers import BALANCER_SYSCTLS, MEMBER_SYSCTLS
from components.host.firewall import PROGRAM_PATH as FIREWALL
from components.host.script import Part, shell, standalone
from providers.existing.mounts import AWAITED_MOUNTS

SERVICE = "galera-swarm-priority"
#: The commands of members and of load balancers (which a busy member would starve), with their sysctls.
COMMANDS = {"/opt/galera-swarm.sh": MEMBER_SYSCTLS, "/opt/galera-swarm/serve": BALANCER_SYSCTLS}
#: Docker's default is 1024.
CPU_SHARES = 16384
#: With -1000, a member that reaches its own memory limit would hang instead of being killed.
OOM_SCORE = -900
#: Seconds between two checks of the firewall's rules.
FIREWALL_SECONDS = 5
#: With monitoring, the program writes the facts of survey.sh to this volume of node_exporter, for the alerts.
METRICS_VOLUME, SURVEY_SECONDS = "monitoring-server-data", 60


def program() -> str:
    """Return the text of that program, which runs as the service SERVICE."""
    return standalone(
        "#!/bin/bash",
        "# Overwritten by galera-swarm.",
        shell("thrashing"),
        values={
            "service": SERVICE,
            "commands": [*COMMANDS],
            "sysctls": [
                f"{command} /proc/sys/{key.replace('.', '/')} {value}"
                for command, sysctls in COMMANDS.items()
                for key, value in sysctls.items()
            ],
            "cpu_shares": CPU_SHARES,
            "oom_score": OOM_SCORE,
            "firewall": FIREWALL,
            "firewall_seconds": FIREWALL_SECONDS,
            "survey": shell("survey") + "\nprint_survey",
            "survey_seconds": SURVEY_SECONDS,
            "awaited_mounts": AWAITED_MOUNTS,
            "metrics_volume": METRICS_VOLUME,
        },
        body="priority_program",
    )


def priority() -> Part:
    """Return the preparation step that installs and starts the program. No container has to restart."""
    return Part(
        values={"priority_service": SERVICE, "priority_program": program(), "priority_oom_score": OOM_SCORE},
        functions=shell("priority"),
        call="set_up_priority",
    )
