"""The ways in which one server breaks, from Docker's swarm administration guide and its issue tracker."""

from dataclasses import dataclass

from components.host.engine import STOP_PROGRAM

UP, REJOIN, RESET = "up", "rejoin --server {}", "rejoin --server {} --reset-docker"
#: How a firewall script begins.
FLUSH_FILTER = "iptables -w -P FORWARD ACCEPT; iptables -w -F; iptables -w -X || true"


@dataclass(frozen=True)
class State:
    """One way in which a server is broken.

    here, on_peer: the commands that cause it, on the server and then on another manager.

    They may use its `$node` ID and its private `$address`.
    error: a pattern for the errors of `status`. ends: the command that they must name.
    """

    error: str
    ends: str
    here: str = ":"
    on_peer: str = ":"


def while_stopped(damage: str) -> str:
    return f"""
if [ -d /run/systemd/system ]; then systemctl stop docker.socket docker
elif pid=$(pidof dockerd); then
  MAINPID=$pid {STOP_PROGRAM} hold; kill $pid; tail --pid=$pid -f /dev/null
fi
cd /var/lib/docker && {{ {damage}; }} || exit 1
cd /; service docker start >/dev/null 2>&1 || true"""


def _overwrite(files: str) -> str:
    return while_stopped(f"for f in {files}; do yes | head -c 16384 | dd of=$f conv=notrunc,nocreat; done")


#: Docker checks a certificate's dates before its signature. OpenSSL cannot read the headers in the key.
_EXPIRE = (
    "cd swarm/certificates && grep -Ev ':|^$' swarm-node.key >/tmp/key"
    " && openssl x509 -in swarm-node.crt -key /tmp/key -days -1 -out /tmp/crt && cp /tmp/crt swarm-node.crt"
)
#: As after an `up`, the previous definition names a config that no longer exists.
_ROLL_BACK = """set -e
echo x | docker config create former -
change() { until docker service "$@" --detach galera-1; do sleep 1; done; }
change update --config-add former
change update --config-rm former
docker config rm former
change rollback"""
_INIT = "docker swarm init --advertise-addr $address >/dev/null"

BY_UP = {
    "left": State("has left the swarm", UP, "docker swarm leave --force"),  # moby 26105
    "rolled-back": State(  # swarmkit 2509
        r"galera-1 runs 0 of 1 .* Docker reports: [^\n]*config.* differs from its definition \(configs\)",
        UP,
        on_peer=_ROLL_BACK,
    ),
    "demoted-and-unlabelled": State(
        "is a worker, but should be a manager",
        UP,
        on_peer="docker node update --role worker --label-rm galera-swarm.server $node",
    ),
}
UNMOUNTABLE = State(
    "the disk of /var/lib/docker is not mounted",
    REJOIN,
    # The superblock stays, and the chunk tree behind it is lost.
    while_stopped(
        "cd / && umount /var/lib/docker && dd if=/dev/zero of=/dev/xvdc bs=1M seek=1 count=62 conv=fsync"
    ),
)
#: Each state adds its damage to the earlier ones, and hides them. A single `rejoin` must undo them all.
BY_REJOIN = {
    "layers": State(
        "Docker cannot start .*subvolumes", RESET, while_stopped("mv btrfs/subvolumes btrfs/lost")
    ),
    "drained": State("is 'drain'", REJOIN, on_peer="docker node update --availability drain $node"),
    "removed": State(
        "was removed from the swarm|its swarm state is",
        REJOIN,
        on_peer="docker node demote $node; until docker node rm --force $node; do sleep 1; done",
    ),
    "own-swarm": State("belongs to another swarm", REJOIN, f"docker swarm leave --force; {_INIT}"),
    "raft-log": State(
        "panic: |manager stopped", REJOIN, _overwrite("swarm/raft/wal*/*.wal")
    ),  # swarmkit 2959
    "task-store": State("invalid database", REJOIN, _overwrite("swarm/worker/tasks.db")),  # moby 34827
    "expired": State("certificate has expired", REJOIN, while_stopped(_EXPIRE)),  # moby 42660
    "network-store": State("invalid database", RESET, _overwrite("network/files/*.db")),  # libnetwork 2188
    "volume-options": State(
        "unmarshaling volume options",
        REJOIN,
        while_stopped("mkdir -p volumes/new/_data && head -c 9 /dev/zero >volumes/new/opts.json"),
    ),
    "daemon-json": State(
        "unable to configure the Docker daemon", REJOIN, while_stopped("echo '{' >/etc/docker/daemon.json")
    ),
}
LOCKED = State(
    "'locked'",
    REJOIN,
    "docker swarm update --autolock >/dev/null\n"
    "until grep -q ENCRYPTED /var/lib/docker/swarm/certificates/swarm-node.key; do sleep 1; done"
    + while_stopped(":"),
    "until docker swarm update --autolock=false; do sleep 1; done",
)
HUNG = State("has not answered", REJOIN, "kill -STOP $(cat /run/docker.pid)")
