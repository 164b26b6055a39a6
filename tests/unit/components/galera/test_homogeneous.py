"""A homogeneous cluster: the order of its members, the spec of their service, and the order of removal."""

from typing import Any

from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.stacks import (
    BOOTSTRAP,
    COMMAND,
    CONFIG,
    GUARD,
    NO_TLS,
    SECRET,
    SERVICE,
    SYNCED,
    Stacks,
    touched,
)

PLACE = "pulumi-python:dynamic/galera:MemberSeat"
ETCD = "pulumi-python:dynamic/etcd:EtcdMember"

TASKS = "pulumi-python:dynamic/swarm:TaskCount"
EQUAL: dict[str, Any] = {"database.mode": "homogeneous", "etcd.enabled": True}
GROUP = {"name": "scale", "servers": ["db-2", "db-3"], "port": 3307}


def environment(engine: FakeEngine, service: str) -> dict[str, str]:
    return dict(engine[SERVICE, service].plain["taskSpec"]["containerSpec"]["env"])


class TestOneService:
    """The spec, which nothing tells how many members there are."""

    def test_one_service_with_a_place_and_a_check_for_each_member(self, stacks: Stacks) -> None:
        engine = stacks.deployed(EQUAL)
        names = [service.name for service in engine.of_type(SERVICE) if service.name.startswith("galera")]
        assert names == ["galera"]
        assert [place.name for place in engine.of_type(PLACE)] == [f"galera-db-{n}-seat" for n in (1, 2, 3)]
        checks = [resource.name for resource in engine.of_type(SYNCED) if resource.name.endswith("-synced")]
        assert checks == [f"galera-db-{number}-synced" for number in (1, 2, 3)]

    def test_members_are_named_by_the_swarm(self, stacks: Stacks) -> None:
        engine = stacks.deployed(EQUAL)
        env = environment(engine, "galera")
        assert env["GALERA_MEMBER"] == "{{.Service.Name}}-{{.Node.Hostname}}"
        assert env["GALERA_ETCD"] == "etcd-1:2379,etcd-2:2379,etcd-3:2379"
        placement = engine[SERVICE, "galera"].plain["taskSpec"]["placement"]
        assert placement["constraints"] == ["node.labels.galera-swarm.seat.galera==yes"]
        assert placement["maxReplicas"] == 1

    def test_growth_and_shrinking_leave_the_service_and_who_stays_as_they_are(self, stacks: Stacks) -> None:
        def members(count: int) -> dict[str, Any]:
            return {**EQUAL, "database.members": count, "servers.count": 7}

        def places(engine: FakeEngine) -> dict[str, str]:
            assert f"{SERVICE} galera" not in touched(engine)
            return {what.split(" ")[1]: how for what, how in touched(engine).items() if PLACE in what}

        three = stacks.deployed(members(3))
        seven = stacks.deployed(members(7), previous=three)
        assert places(seven) == {f"galera-db-{number}-seat": "create" for number in (4, 5, 6, 7)}
        back = stacks.deployed(members(3), previous=seven)
        assert places(back) == {f"galera-db-{number}-seat": "delete" for number in (4, 5, 6, 7)}
        for number in (5, 6, 7):
            ahead = seven[PLACE, f"galera-db-{number - 1}-seat"]
            assert ahead.urn in seven.before(seven[PLACE, f"galera-db-{number}-seat"]), "leaves before it"

    def test_without_tls_the_key_to_etcd_is_a_secret_and_its_authority_is_not(self, stacks: Stacks) -> None:
        engine = stacks.deployed({**EQUAL, **NO_TLS})
        assert engine[SECRET, "galera-etcd-key"]
        assert engine[CONFIG, "galera-etcd-authority"]

    def test_alone_it_knows_nothing_of_etcd(self, stacks: Stacks) -> None:
        engine = stacks.deployed({"database.mode": "homogeneous", "database.members": 1})
        assert "GALERA_ETCD" not in environment(engine, "galera")
        assert not engine.of_type(ETCD)

    def test_alone_it_grows_when_etcd_is_turned_on(self, stacks: Stacks) -> None:
        """Its service is configured for etcd once that exists; its bootstrap, place and volume stay the
        same."""
        alone = {"database.mode": "homogeneous", "database.members": 1}
        before = stacks.deployed(alone)
        grown = stacks.deployed({**EQUAL, "database.members": 3}, previous=before)
        what = touched(grown)
        assert what[f"{SERVICE} galera"] == "update"
        assert {resource.urn for resource in grown.of_type(ETCD)} <= grown.before(grown[SERVICE, "galera"])
        assert {name: how for name, how in what.items() if PLACE in name} == {
            f"{PLACE} galera-db-1-seat": "update",  # it records the members' new port
            **{f"{PLACE} galera-db-{number}-seat": "create" for number in (2, 3)},
        }
        assert f"{BOOTSTRAP} galera-birth" not in what
        then, now = (
            engine[SERVICE, "galera"].plain["taskSpec"]["containerSpec"] for engine in (before, grown)
        )
        assert then["mounts"] == now["mounts"]

    def test_ephemeral_members_have_no_volume(self, stacks: Stacks) -> None:
        engine = stacks.deployed({**EQUAL, "database.storage": "ephemeral"})
        mounts = engine[SERVICE, "galera"].plain["taskSpec"]["containerSpec"]["mounts"]
        assert [mount["source"] for mount in mounts] == ["galera-swarm-python", "galera-tls"], "no data"
        members = engine[BOOTSTRAP, "galera-birth"].plain["ssh_of_members"]
        assert [(member["volume"], member["service"]) for member in members] == [("", "galera")] * 3


class TestOrder:
    """What waits for what."""

    def test_etcd_is_there_before_the_members(self, stacks: Stacks) -> None:
        engine = stacks.deployed(EQUAL)
        before = engine.before(engine[SERVICE, "galera"])
        assert {resource.urn for resource in engine.of_type(ETCD)} <= before

    def test_etcd_may_be_on_a_server_that_carries_no_member(self, stacks: Stacks) -> None:
        """Its engine's settings come after the members, which come after etcd."""
        engine = stacks.deployed({**EQUAL, "database.members": 2})
        assert {resource.urn for resource in engine.of_type(ETCD)} <= engine.before(engine[SERVICE, "galera"])
        rest = engine.before(engine[COMMAND, "db-3-settings"])
        assert engine[SYNCED, "galera-db-2-synced"].urn in rest

    def test_a_place_waits_for_earlier_batches_and_the_previous_place(self, stacks: Stacks) -> None:
        engine = stacks.deployed({**EQUAL, "servers.count": 5})
        places = [engine[PLACE, f"galera-db-{number}-seat"] for number in range(1, 6)]
        checks = [engine[SYNCED, f"galera-db-{number}-synced"].urn for number in range(1, 6)]
        for number, earlier in ((1, 1), (2, 2), (3, 2), (4, 4)):
            before = engine.before(places[number])
            assert places[number - 1].urn in before
            assert [urn for urn in checks if urn in before] == checks[:earlier]

    def test_the_bootstrap_follows_the_first_place_alone(self, stacks: Stacks) -> None:
        engine = stacks.deployed(EQUAL)
        before = engine.before(engine[BOOTSTRAP, "galera-birth"])
        assert [place.name for place in engine.of_type(PLACE) if place.urn in before] == ["galera-db-1-seat"]

    def test_engines_change_one_after_another_each_seen_steady(self, stacks: Stacks) -> None:
        engine = stacks.deployed(EQUAL)
        for number in (2, 3):
            before = engine.before(engine[COMMAND, f"db-{number}-settings"])
            assert engine[SYNCED, f"galera-db-{number - 1}-steady"].urn in before
        assert engine[SYNCED, "galera-db-3-steady"].urn in engine.before(engine[SERVICE, "galera"])

    def test_a_changed_spec_is_waited_for_on_every_place(self, stacks: Stacks) -> None:
        before = stacks.deployed(EQUAL)
        changed = {**EQUAL, "database.myCnf": "[mariadb]\nlong_query_time = 5\n"}
        what = touched(stacks.deployed(changed, previous=before))
        assert what[f"{SERVICE} galera"] == "update"
        for number in (1, 2, 3):
            assert what[f"{SYNCED} galera-db-{number}-synced"] == "update"
        assert not [name for name in what if PLACE in name]

    def test_a_change_of_the_service_is_given_the_number_of_tasks_there_are(self, stacks: Stacks) -> None:
        """Places change it past the engine, which remembers the number of the first start."""
        before = stacks.deployed(EQUAL)
        counted = before[TASKS, "galera-tasks"]
        service = before[SERVICE, "galera"]
        assert counted.urn in service.property_dependencies["mode"]
        assert not [key for key in service.ignore_changes if "mode" in key]
        changed = {**EQUAL, "database.myCnf": "[mariadb]\nlong_query_time = 5\n"}
        assert touched(stacks.deployed(changed, previous=before))[f"{TASKS} galera-tasks"] == "update"
        grown = stacks.deployed({**EQUAL, "servers.count": 5}, previous=before)
        assert grown.operations[f"{TASKS} galera-tasks"] == "same"


class TestGroups:
    """A second service of the same cluster."""

    def test_it_comes_last_with_its_own_port_and_volume(self, stacks: Stacks) -> None:
        engine = stacks.deployed({**EQUAL, "database.groups": [GROUP]})
        service = engine[SERVICE, "galera-scale"]
        assert service.plain["endpointSpec"]["ports"][0]["publishedPort"] == 13307
        mounts = service.plain["taskSpec"]["containerSpec"]["mounts"]
        assert [mount["source"] for mount in mounts] == [
            "galera-scale-data",
            "galera-swarm-python",
            "galera-tls",
        ]
        assert environment(engine, "galera-scale")["GALERA_CLUSTER_NAME"] == "galera"
        assert engine[SYNCED, "galera-db-2-synced"].urn in engine.before(service)
        members = engine[GUARD, "topology"].plain["members"]
        assert members == ["db-1", "db-2", "db-3", "db-2", "db-3"]
