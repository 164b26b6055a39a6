"""One broken server of three: `status` names the error and a command, and that command ends it.

The first server breaks, because Pulumi reaches the swarm through it, and it has the backups on its data disk.
The tests run in order.
"""

import json
from collections.abc import Iterator

import pytest

from tests.e2e.broken_servers import BY_REJOIN, BY_UP, RESET, UNMOUNTABLE
from tests.e2e.rejoin_steps import TABLE_FILE, assert_three_managers, await_rows, cause, run, write
from tests.e2e.stack import await_condition
from tests.faults.soak.site import Site

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

KEPT = f"{TABLE_FILE} && cksum /var/lib/docker/repository/config"
STATES = list(BY_REJOIN)
OWN_SWARM = STATES.index("own-swarm")


@pytest.fixture(scope="module")
def site(running_sandbox: None) -> Iterator[Site]:
    made = Site("test-rejoin")
    made.settings = {key: value for key, value in made.settings.items() if key.startswith("backup")}
    made.settings["host.dataDisk.filesystem"] = "btrfs"
    try:
        made.deploy()
        write(made)
        await_rows(made)  # the first member may create the table later than the one that was asked
        has_repository = "find /var/lib/docker/repository -name config"
        await_condition("a repository", lambda: bool(made.servers()[0].run(has_repository)), 420, every=2)
        yield made
    finally:
        made.remove()


def untouched(site: Site) -> list[str]:
    victim, *others = site.servers()
    return [victim.run(KEPT), *(machine.run("docker ps -qf name=galera-") for machine in others)]


@pytest.fixture(scope="module")
def before(site: Site) -> list[str]:
    return untouched(site)


@pytest.mark.parametrize("name", BY_UP)
def test_up_ends(site: Site, before: list[str], name: str) -> None:
    cause(site, BY_UP[name])
    assert "Planned repairs" in run(site, "up")
    await_rows(site)
    assert_three_managers(site)
    assert untouched(site) == before


@pytest.mark.usefixtures("before")
@pytest.mark.parametrize("name", STATES[:OWN_SWARM])
def test_status_names(site: Site, name: str) -> None:
    cause(site, BY_REJOIN[name])


@pytest.mark.usefixtures("before")
def test_status_names_another_swarm_and_refresh_refuses_it(site: Site) -> None:
    cause(site, BY_REJOIN["own-swarm"])
    assert "Pulumi would act on that swarm" in run(site, "refresh", 1)


@pytest.mark.usefixtures("before")
@pytest.mark.parametrize("name", STATES[OWN_SWARM + 1 :])
def test_status_names_further_damage(site: Site, name: str) -> None:
    cause(site, BY_REJOIN[name])


def test_one_rejoin_ends_them_all(site: Site, before: list[str]) -> None:
    run(site, f"{RESET} --yes")
    await_rows(site)
    assert_three_managers(site)
    assert untouched(site) == before


def test_a_disk_that_does_not_mount_is_erased_only_on_request(site: Site) -> None:
    victim, peer, _ = site.servers()
    filesystem, engine = victim.run("blkid -p /dev/xvdc"), peer.run("cat /run/docker.pid")
    cause(site, UNMOUNTABLE)
    assert "cannot rejoin now" in run(site, f"rejoin --server {peer.name} --erase-disk --yes", 1)
    assert peer.run("cat /run/docker.pid") == engine
    assert "give up its data with --erase-disk" in run(site, "rejoin --server {} --yes", 1)
    assert victim.run("blkid -p /dev/xvdc") == filesystem
    run(site, "rejoin --server {} --erase-disk --yes")
    await_rows(site)
    assert_three_managers(site)

    def only_the_backups_are_lost() -> bool:
        print(text := site.command("status", "--json").stdout)
        return json.loads(text)["problems"] == ["backup"] and "is gone" in text

    await_condition("status to report only the lost backups", only_the_backups_are_lost, 420, every=5)
    assert "would change nothing" in run(site, "preview")
