"""Finds the changes of the settings that would lose or strand a service's data.

A change that destroys data which the user evidently wants to keep is refused. Any other loss is announced, so
that the preview names it and `galera-swarm up` asks. Changes of servers are judged in providers/topology.

components/data_guard.py calls `losses` before any resource is declared, and refuses a `Loss` with a `remedy`.
`Facts` is a dict of one section's storage settings: `before` as deployed, and `after` as configured.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from galera_swarm.settings import changes, release_series
from galera_swarm.settings.model import Settings
from galera_swarm.settings.stored import Facts, State, wanted

_SWITCHED_OFF = {
    "etcd": "leaves its keys in unused volumes",
    "consul": "deletes its key-value store",
    "aerospike": "deletes the records in memory, and leaves the others in unused volumes",
    "wordpress": "leaves the site's database and uploads unused",
    "backup": "leaves the repository unused, and later writes cannot be restored",
    "monitoring": "leaves the metrics in an unused volume",
    "monitoring.grafana": "leaves its dashboards and users in an unused volume",
}


@dataclass(frozen=True)
class Loss:
    """A change that deletes data.

    text: what it does. remedy: what to do instead, if the change is refused.
    """

    text: str
    remedy: str = ""


def losses(settings: Settings) -> Iterator[Loss]:
    """Yield what deploying these settings would cost."""
    state, after = State(settings.deployed), wanted(settings)
    running = state.running
    for section, before in (state.switched_off | running).items():
        if section not in after:
            if section in running:
                yield Loss(f"{section}.enabled false {_SWITCHED_OFF[section]}")
        elif section in _RULES:
            # Switching a service off first is the way to give its data up on purpose.
            is_intended = section not in running or (
                section == "wordpress" and settings.wordpress.uploads.start_empty
            )
            for loss in _RULES[section](before, after[section]):
                if section == "aerospike" and _reverts_unused_files(settings, state):
                    yield Loss(f"{loss.text}, but only if an unfinished run has restarted a node")
                else:
                    yield replace(loss, remedy="") if is_intended else loss
    for user in state.all(":DatabaseUser").values():
        # This is how the refresh of release 0.5.0 recorded a password that was changed by SQL.
        if user.get("password") == "" and not user.get("to_reset"):
            yield Loss(f"user {user['user']}@{user['host']}: its password is reset")


def _reverts_unused_files(settings: Settings, state: State) -> bool:
    """Return whether Aerospike returns to its last complete deployment, from files that no node has received.

    A killed run may have updated a node without recording it, so the change is still announced.
    """
    nodes = [name.removesuffix("-joined") for name in state.all(":JoinedNode")]
    last = changes.recorded(settings.deployed)
    return (
        bool(nodes and last)
        and all(state.is_unused(f"{node}-conf", node) for node in nodes)
        and not any("aerospike" in line for line in changes.differences(last, settings.given))
    )


def switched_off(settings: Settings) -> dict[str, Facts]:
    """Return the facts of the data that disabled services have left behind. Consul leaves none."""
    state, enabled = State(settings.deployed), wanted(settings)
    known = state.switched_off | state.running
    return {name: facts for name, facts in known.items() if facts and name not in (*enabled, "consul")}


def _database(before: Facts, after: Facts) -> Iterator[Loss]:
    if added := sorted({*after["absent"]} - {*before["absent"]}):
        yield Loss(f"database.absent gives up the transactions that exist only on {', '.join(added)}")
    change = f"database.storage {after['storage']} instead of {before['storage']}"
    if before["storage"] != after["storage"] and before["members"] == 1:
        remedy = "revert it, or dump the data and import it into another stack"
        yield Loss(f"{change} would restart the only member without its data", remedy)
    elif after["storage"] == "ephemeral" != before["storage"]:
        yield Loss(f"{change} abandons the volumes, so the data is lost once all members stop")
    elif after["storage"] == "ephemeral" and after["members"] == 1 < before["members"]:
        yield Loss("database.members 1 leaves one ephemeral member, whose next restart deletes the data")


def _consul(before: Facts, after: Facts) -> Iterator[Loss]:
    """Compare with the oldest agent, so that an unfinished upgrade can be completed or reverted."""
    (image,) = after["images"]
    known = [(at, image) for image in before["images"] if (at := _consul_series(image)) is not None]
    if not known or (target := _consul_series(image)) is None:
        if before["images"] and image not in before["images"]:
            yield Loss(
                f"consul.image {image} instead of {before['images'][0]} cannot be checked, because a version"
                " is unknown; a downgrade, or a step of more than two release series, can lose the keys"
            )
        return
    oldest, former = min(known)
    change = f"consul.image {image} instead of {former}"
    if target < oldest:
        remedy = "revert it, or save the keys and disable Consul with a separate `galera-swarm up` first"
        yield Loss(f"{change} is a downgrade, and an older Consul may not read the stored data", remedy)
    elif target > oldest + 2 and image not in before["images"]:
        steps = [
            f"1.{at}" if at < _CONSUL_2 else f"2.{at - _CONSUL_2}" for at in range(oldest + 2, target, 2)
        ]
        remedy = f"first upgrade to {', then '.join(steps)}, with one `galera-swarm up` for each step"
        yield Loss(f"{change} advances more than the two release series that Consul supports", remedy)


#: The position of 2.0, which follows 1.22 (https://developer.hashicorp.com/consul/docs/upgrade/instructions).
_CONSUL_2 = 23


def _consul_series(image: str) -> int | None:
    """Return the position of the tag's release series among Consul's.

    The result is None if the tag names no known series.
    """
    found = release_series.runs(image)
    if found is None:
        return None
    major, minor, *_ = map(int, found[1].split("."))
    return {1: minor, 2: _CONSUL_2 + minor}.get(major)


def _aerospike(before: Facts, after: Facts) -> Iterator[Loss]:
    if before["clusterName"] != after["clusterName"]:
        yield Loss(
            f"aerospike.clusterName {after['clusterName']} instead of {before['clusterName']} starts an empty"
            " cluster, and leaves the records in unused volumes",
            "revert it, or disable Aerospike with a separate `galera-swarm up` first",
        )
        return
    for name, old in before["namespaces"].items():
        if name in after["namespaces"]:
            yield from _namespace(name, old, after["namespaces"][name])
        else:
            yield Loss(f"aerospike.namespaces no longer has {name}, so its records are given up")


def _namespace(name: str, old: Facts, new: Facts) -> Iterator[Loss]:
    def change(key: str) -> str:
        return f"aerospike.namespaces: {key} {new[key]} instead of {old[key]} for {name}"

    if old["storage"] != new["storage"]:
        yield Loss(f"{change('storage')} drops each node's records; only copies on other nodes survive")
    elif new["sizeMb"] < old["sizeMb"] and old["storage"] == "device":
        remedy = "revert it, or add a smaller namespace and copy the records there"
        yield Loss(f"{change('sizeMb')} truncates its file, with the records in it", remedy)
    elif new["sizeMb"] < old["sizeMb"]:
        yield Loss(f"{change('sizeMb')} may leave no room for all of its records")
    if 0 < new["defaultTtlSeconds"] < (old["defaultTtlSeconds"] or float("inf")):
        yield Loss(f"{change('defaultTtlSeconds')} lets records expire that long after their next write")


def _wordpress(before: Facts, after: Facts) -> Iterator[Loss]:
    if before["database"] not in (None, after["database"]):
        yield Loss(f"wordpress.database {after['database']} leaves the site behind in {before['database']}")
    old, new = (f"{storage.get('kind')} {storage.get('place')}" for storage in (before, after))
    if "kind" in before and old != new:
        yield Loss(
            f"wordpress.uploads on {new} instead of {old} leaves the uploaded files behind",
            "revert that, or copy the files and set wordpress.uploads.startEmpty to true for one"
            " `galera-swarm up`",
        )


def _backup(before: Facts, after: Facts) -> Iterator[Loss]:
    if before["to"] != after["to"]:
        old, new = (str(facts["to"]).partition(":/")[2] for facts in (before, after))
        # The same directory on another server is the mirror, or is filled from it.
        is_moved = old == new and not new.startswith("/")
        which = "any backups that are not mirrored yet" if is_moved else "all earlier backups"
        yield Loss(f"backup.to {after['to']} leaves {which} behind in {before['to']}")
    yield from _lowered("backup.keep", before, after, "backups")


def _monitoring(before: Facts, after: Facts) -> Iterator[Loss]:
    if before["server"] not in (None, after["server"]):
        yield Loss(f"monitoring.server {after['server']} leaves the metrics behind on {before['server']}")
    yield from _lowered("monitoring", before, after, "metrics")


def _lowered(section: str, before: Facts, after: Facts, what: str) -> Iterator[Loss]:
    """Yield a loss for each lowered limit. Every number among these facts is a retention limit."""
    for key, limit in after.items():
        if isinstance(limit, int) and limit < before.get(key, 0):
            yield Loss(f"{section}.{key} {limit} instead of {before[key]} deletes older {what}")


_RULES = {
    "database": _database,
    "consul": _consul,
    "aerospike": _aerospike,
    "wordpress": _wordpress,
    "backup": _backup,
    "monitoring": _monitoring,
}
