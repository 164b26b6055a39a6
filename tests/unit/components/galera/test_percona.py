"""Percona XtraDB Cluster: the same services, with the flavor's own image, variable and user."""

from typing import Any

from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.flavors.choice import flavor_of
from galera_swarm.services.supervisor.flavors.mariadb import MariaDb
from galera_swarm.services.supervisor.flavors.percona import Percona
from galera_swarm.services.supervisor.settings import Paths, read_settings
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.stacks import CONFIG, DATABASE, SERVICE, TRIED, Stacks

PERCONA: dict[str, Any] = {"database.flavor": "percona-xtradb-cluster"}


def container(engine: FakeEngine, service: str) -> dict[str, Any]:
    found: dict[str, Any] = engine[SERVICE, service].plain["taskSpec"]["containerSpec"]
    return found


def flavor_in(environment: dict[str, str]) -> Flavor:
    return flavor_of(read_settings(environment), Paths())


def test_its_image_starts_our_entrypoint_as_root(stacks: Stacks) -> None:
    """The image itself would start as 1001, who can neither take a volume over nor read the secrets."""
    engine = stacks.deployed(PERCONA)
    for member in ("galera-1", "galera-2", "galera-3"):
        found = container(engine, member)
        assert "percona/percona-xtradb-cluster" in found["image"]
        assert found["user"] == "0"
        assert found["commands"] == ["/opt/galera-swarm.sh"]


def test_both_flavors_get_one_program_and_a_variable_selects_percona(stacks: Stacks) -> None:
    ours, mariadbs = stacks.deployed(PERCONA), stacks.deployed()
    for name in ("galera-scripts", "galera-library"):
        assert ours[CONFIG, name].plain["data"] == mariadbs[CONFIG, name].plain["data"]
    assert isinstance(flavor_in(container(ours, "galera-1")["env"]), Percona)
    assert isinstance(flavor_in(ours[TRIED, "galera-configuration"].plain["settings"]), Percona)
    assert isinstance(flavor_in(container(mariadbs, "galera-1")["env"]), MariaDb)


def test_mariadbs_spec_says_nothing_of_a_user(stacks: Stacks) -> None:
    assert "user" not in container(stacks.deployed(), "galera-1")


def test_a_database_gets_the_flavors_collation(stacks: Stacks) -> None:
    changes = {"database.databases": [{"name": "shop"}]}
    engine = stacks.deployed({**PERCONA, **changes})
    assert engine[DATABASE, "sql-shop"].plain["collation"] == "utf8mb4_0900_ai_ci"
    assert stacks.deployed(changes)[DATABASE, "sql-shop"].plain["collation"] == "utf8mb4_general_ci"


def test_members_that_find_each_other_through_etcd_have_both_variables(stacks: Stacks) -> None:
    engine = stacks.deployed({**PERCONA, "database.mode": "homogeneous", "etcd.enabled": True})
    found = container(engine, "galera")
    assert found["user"] == "0"
    assert found["env"]["GALERA_FLAVOR"] == "percona-xtradb-cluster"
    assert found["env"]["GALERA_ETCD"]
