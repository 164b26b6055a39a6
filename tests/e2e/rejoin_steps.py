"""The steps that the tests of `rejoin` share: break a server, write rows, and check the recovery."""

import json
import re

from tests.e2e.broken_servers import State
from tests.e2e.cluster import VOLUME
from tests.e2e.ledger import ask, endpoints_of, synced
from tests.e2e.stack import await_condition
from tests.faults.soak.site import Site

#: An SST would replace the table's file, and a new repository has another config.
TABLE_FILE = f"stat -c '%i %w' {VOLUME}/demo/kept.ibd"


def run(site: Site, line: str, status: int = 0) -> str:
    done = site.command(*line.format(site.servers()[0].name).split())
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def write(site: Site) -> None:
    last, password = endpoints_of(site.outputs)[-1], site.outputs["databaseRootPassword"]
    ask(last, password, "CREATE TABLE IF NOT EXISTS demo.kept (id SERIAL PRIMARY KEY)")
    ask(last, password, "INSERT INTO demo.kept VALUES ()")


def await_rows(site: Site) -> None:
    members, password = endpoints_of(site.outputs), site.outputs["databaseRootPassword"]
    await_condition("all members Synced", lambda: synced(members, password), 420, every=2)
    first, *others = (ask(member, password, "SELECT id FROM demo.kept ORDER BY id") for member in members)
    assert first
    assert others == [first, first]


def cause(site: Site, state: State) -> None:
    """Break the first server, wait until `status` reports it, and write a row on another."""
    victim, peer, _ = site.servers()
    label, address = f"node.label=galera-swarm.server={victim.name}", site.outputs["servers"][0]["privateIp"]
    victim.run(f"address={address}; {state.here}")
    peer.run(f"node=$(docker node ls -qf {label}); {state.on_peer}")

    def is_reported() -> bool:
        errors = json.loads(site.command("status", "--json").stdout)["errors"]
        print(errors)
        command = f"`galera-swarm {state.ends.format(victim.name)}`"
        return any(
            re.search(state.error, message) and command in message
            for kind in errors.values()
            for message in kind
        )

    await_condition("status to name the fault", is_reported, 180, every=3)
    others, password = endpoints_of(site.outputs)[1:], site.outputs["databaseRootPassword"]
    await_condition(
        "a settled cluster",
        lambda: synced(others, password) or synced(endpoints_of(site.outputs), password),
        180,
        every=2,
    )
    write(site)


def assert_three_managers(site: Site) -> None:
    listed = site.servers()[1].run("docker node ls --format '{{.Status}} {{.ManagerStatus}}'")
    assert sorted(listed.splitlines()) == ["Ready Leader", "Ready Reachable", "Ready Reachable"]
