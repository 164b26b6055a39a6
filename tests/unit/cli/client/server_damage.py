"""Healthy and damaged servers, with what `doctor` must report for each."""

from collections.abc import Mapping

from galera_swarm.cli.client.server_faults import PATCHING_LABEL
from galera_swarm.cli.operations.doctor.servers import diagnose
from providers.server_checks import Finding
from tests.unit.cli.client.fake_server import CHAINS, FIREWALL, NAMES, OUTPUTS, Damage, FakeServer

STOPPED = {"swarm": [], "engine": "it is not running"}
NO_NODE = {"NodeID": "", "ControlAvailable": False, "Cluster": None}
FAILED = Damage(swarm=NO_NODE | {"LocalNodeState": "error", "Error": "failed to rejoin cluster"})
LEFT = Damage(swarm=NO_NODE | {"LocalNodeState": "inactive"})
#: By the words of the only finding, with its fix.
PROBLEMS = {
    "waits for /d. Attach or unlock": Damage(
        STOPPED | {"awaited": "/d", "encrypted": "yes", "disk": "is not mounted"}
    ),
    "is not mounted. If that lasts, run `galera-swarm rejoin": Damage(
        STOPPED | {"awaited": "/d", "disk": "is not mounted"}
    ),
    "of /var/log is read-only": Damage({"read-only": "/var/log"}),
    "of /var/lib/docker is full. Free": Damage({"data": "65000 900000 0 0 /var/lib/docker"}),
    "of /tmp is full. Free": Damage({"system": "0 64 50 60 /tmp"}),
    "of / is full. Free": Damage(STOPPED | {"system": "0 9000000 - - /"}),
    "of / has no inodes left": Damage({"system": "900000 900000 3 65536 /"}),
    "of /my backups is full": Damage({"backups": "0 900000 0 0 /my backups"}),
    "not running. If that lasts, run `galera-swarm rejoin": Damage(STOPPED),
    "panic: invalid database. Run `galera-swarm rejoin --server db-2 --reset-docker`": Damage(
        STOPPED | {"engine": "panic: invalid database"}
    ),
    "its swarm state is 'error'": FAILED,
    "has left the swarm. Run `galera-swarm up`": LEFT,
    "was removed from the swarm": Damage(swarm=NO_NODE | {"NodeID": "X"}),
    "'drain'. Undo": Damage(spec={"Availability": "drain"}),
    "'drain'. Unless": Damage(spec={"Availability": "drain", "Labels": {PATCHING_LABEL: "yes"}}),
    "no contact": Damage(state="down"),
    "layer does not exist": Damage(task=("Rejected 1 second ago", "layer does not exist")),
    "has lost a task": Damage(task=("Accepted 2 minutes ago", "")),
    "already allocated": Damage(task=("Failed 1 second ago", "port is already allocated")),
    "should be a manager": Damage(spec={"Role": "worker"}),
    "firewall rules are gone": Damage({"jump": CHAINS}),
    "open to everybody": Damage({"open-ipv6": "yes"}),
    "chains are gone": Damage({"jump": [*FIREWALL, "PREROUTING DOCKER"]}),
    "which restarts Docker": Damage({"jump": [*FIREWALL, "FORWARD DOCKER"]}),
    "ip_forward is 0": Damage({"ip-forward": "0"}),
    "/backups is not mounted, so Docker would not start": Damage({"awaited": "/backups"}),
}
WARNINGS = {
    "of / has 5 % of its space left": Damage({"system": "500000 9500000 0 0 /"}),
    "of / has 1 % of its inodes left": Damage({"system": "500000 500000 1000 65536 /"}),
    "of /run has 8 % of its space left": Damage({"system": "4000 45000 0 0 /run"}),
    "only 97 of its 3906 MB": Damage({"available": "97"}),
    "reloading /etc/sysctl.conf": Damage({"stops-forwarding": "/etc/sysctl.conf"}),
    "docker.service is disabled": Damage({"unit": "docker.service disabled enabled"}),
    "containerd.service is masked": Damage({"unit": "containerd.service masked enabled"}),
    "SSH daemon is disabled": Damage({"unit": ["ssh.service disabled", "sshd.service alias -"]}),
    "boots into rescue.target": Damage({"target": "/lib/systemd/system/rescue.target"}),
    "Docker requires /program": Damage({"lacks-program": "/program"}),
    "missing device UUID=1": Damage({"missing-device": "UUID=1"}),
    "lacks the data disk": Damage({"not-in-fstab": "yes"}),
    "autolock": Damage({"autolock": "yes"}),
    "not valid JSON": Damage({"daemon-json": '{"debug": true,}'}),
    "sets live-restore": Damage({"refused-key": "live-restore"}),
    "--validate` refuses": Damage({"invalid-settings": "yes"}),
    "galera-swarm-priority is stopped": Damage({"watchdog": "stopped"}),
    "firewall and Docker could not be read": Damage({"time": []}),
    "iptables could not be read": Damage({"jump": [], "unknown": "the rules of iptables"}),
}
HEALTHY = {
    "as deployed": Damage(),
    "Docker 28": Damage({"jump": [*FIREWALL, "PREROUTING DOCKER", "FORWARD DOCKER-FORWARD"]}),
    "Docker without iptables": Damage({"jump": FIREWALL, "needs-chains": []}),
    "host.firewall is off": Damage({"jump": CHAINS, "closes": []}),
    "nft closes the ports": Damage({"jump": CHAINS, "table": "yes"}),
    "a valid change of daemon.json": Damage({"daemon-json": '{"live-restore": false}'}),
    "Docker starts containerd": Damage({"unit": "containerd.service disabled"}),
}


def doctor(damages: Mapping[str, Damage]) -> list[Finding]:
    return diagnose(OUTPUTS, {name: FakeServer(name, damages) for name in NAMES})
