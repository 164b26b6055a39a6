"""The load balancer: one on each server, changed one after another, and nothing of it where it is off."""

import pytest

from components.load_balancer.config import BalancerPlan, configuration
from components.load_balancer.site import SitePlan
from components.load_balancer.slots import places
from components.load_balancer.statistics_page import statistics_page
from components.server_plan import host_plan
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.redeploy import again
from tests.unit.components.stacks import CONFIG, GUEST, NODE, SECRET, SERVICE, SYNCED, Stacks, numbered, text
from tests.unit.settings.config import NO_BALANCER

READINESS_CHECK = "pulumi-python:dynamic/load-balancer:ServingBalancer"
ALL = {"database.writers": "all"}


@pytest.fixture(scope="module")
def on(stacks: Stacks) -> FakeEngine:
    return stacks.first()


def test_off_it_leaves_no_trace(stacks: Stacks) -> None:
    engine = stacks.deployed(NO_BALANCER)
    assert not any("balancer" in resource.name.lower() for resource in engine.registered.values())
    assert not any("oadBalancer" in key for key in engine.outputs)


def test_one_is_pinned_to_each_server_behind_all_members(on: FakeEngine) -> None:
    services = numbered(on, SERVICE, "load-balancer-#")
    assert len(services) == 3
    checks = {resource.urn for resource in on.of_type(SYNCED)}
    for number, service in enumerate(services, 1):
        placement = service.plain["taskSpec"]["placement"]["constraints"]
        assert placement == [f"node.labels.galera-swarm.server==db-{number}"]
        assert checks <= on.before(service)
        ports = service.plain["endpointSpec"]["ports"]
        assert [(port["targetPort"], port["publishedPort"], port["publishMode"]) for port in ports] == [
            (6446, 6446, "host"),
            (6447, 6447, "host"),
            (8404, 8404, "host"),
            (6500, 3306, "host"),
        ]


def test_a_change_walks_from_server_to_server(on: FakeEngine) -> None:
    services, checks = (
        numbered(on, SERVICE, "load-balancer-#"),
        numbered(on, READINESS_CHECK, "load-balancer-#-serving"),
    )
    for index in (1, 2):
        assert checks[index - 1].urn in on.before(services[index])
    for service, check in zip(services, checks, strict=True):
        assert service.urn in check.property_dependencies["triggers"]


def test_several_writers_are_the_same_with_and_without_it(stacks: Stacks) -> None:
    on = stacks.deployed(ALL)
    for before in stacks.deployed(NO_BALANCER).of_type(SERVICE, CONFIG, SECRET):
        assert on.registered[before.urn].plain == before.plain, before.name


def test_growth_of_the_cluster_touches_no_load_balancer(stacks: Stacks, on: FakeEngine) -> None:
    grown = stacks.deployed({"servers.count": 7, "database.members": 7}, previous=on)
    for service in numbered(on, SERVICE, "load-balancer-#"):
        assert grown.registered[service.urn].operation == "same", service.name
    assert grown[SERVICE, "load-balancer-7"].operation == "create"


@pytest.mark.parametrize(("count", "room"), [(1, 24), (3, 24), (5, 24), (7, 24), (8, 24), (9, 48), (50, 168)])
def test_places_come_in_steps_with_three_for_each(count: int, room: int) -> None:
    assert places(count) == room >= 3 * count


def test_another_setting_touches_load_balancers_only(stacks: Stacks, on: FakeEngine) -> None:
    after = stacks.deployed({"loadBalancer": {"enabled": True, "maxConnections": 99}}, previous=on)
    touched = {what.split(" ")[1] for what, how in after.operations.items() if how != "same"}
    assert touched == {
        "load-balancer-config",
        *(f"load-balancer-{number}" for number in (1, 2, 3)),
        *(f"load-balancer-{number}-revisions" for number in (1, 2, 3)),
        *(f"load-balancer-{number}-serving" for number in (1, 2, 3)),
    }


@pytest.mark.parametrize(("chosen", "stays"), [({}, True), ({"readerBalance": "leastconn"}, False)])
def test_by_default_a_client_host_reads_from_one_member(
    stacks: Stacks, chosen: dict[str, str], *, stays: bool
) -> None:
    """A client cancels its query over a second connection, which must reach the same member."""
    engine = stacks.deployed({"loadBalancer": {"enabled": True, **chosen}})
    assert ("balance source" in text(engine, CONFIG, "load-balancer-config")) is stays


@pytest.mark.parametrize("wan", [True, False])
def test_leastconn_never_chooses_among_backup_servers(wan: bool) -> None:
    """HAProxy 3.2 can then find none of them."""
    plan = BalancerPlan(members_name="peers", members=3, reader_balance="leastconn", wan=wan)
    written = configuration(plan)
    assert ("option allbackups" in written, "balance leastconn" in written) == (wan, not wan)


def test_a_server_without_a_member_has_one_too(stacks: Stacks) -> None:
    engine = stacks.deployed({"servers.count": 4, "database.members": 3})
    fourth = engine[SERVICE, "load-balancer-4"]
    assert {engine[NODE, "swarm-db-4"].urn, engine[GUEST, "db-4"].urn} <= engine.before(fourth)


def test_outputs_name_every_port_and_hide_the_password(on: FakeEngine) -> None:
    balancer = on.outputs["loadBalancer"]
    assert balancer["writer"] == [
        {"server": f"db-{number}", "host": f"10.141.0.{9 + number}", "port": 6446} for number in (1, 2, 3)
    ]
    assert set(balancer) == {"writer", "reader", "stats", "statsUser"}
    assert type(on.outputs["loadBalancerStatsPassword"]).__name__ == "Secret"


@pytest.mark.parametrize(
    ("public", "ports"), [([], ()), (["reader"], (6447,)), (["stats", "writer"], (6446, 8404))]
)
def test_only_the_ports_that_were_asked_for_are_open_to_the_world(
    stacks: Stacks, public: list[str], ports: tuple[int, ...]
) -> None:
    settings = stacks.settings({"loadBalancer": {"enabled": True, "public": public}})
    plan = host_plan(settings, settings.servers[0])
    assert plan.firewall.public_ports == ports


def test_the_configuration_has_more_places_than_members() -> None:
    text = configuration(BalancerPlan(members_name="galera-members", members=5))
    assert text.count("server-template member 1-24 galera-members:3306") == 2, "without Lua"
    assert text.count("server-template member 1-24 0.0.0.0:3306") == 2
    assert text.count("server-template name 1-24 galera-members:3306") == 1
    assert "password" not in text


def test_the_statistics_page_is_shut_by_the_password() -> None:
    page = statistics_page("hush")
    assert "user admin insecure-password hush\n" in page
    auth_rule = page.index("http-request auth realm galera-swarm unless { http_auth(statistics) }")
    assert auth_rule < page.index("use-service") < page.index("stats enable")


def test_each_statistics_page_has_a_certificate_for_its_own_server(on: FakeEngine) -> None:
    issued = on["pulumi-python:dynamic/pki:Certificate", "load-balancer-2-https"].plain
    assert (issued["dns_names"], issued["usages"]) == (["load-balancer-2"], ["server"])
    assert issued["addresses"] == ["10.141.0.11", "10.140.0.11", "127.0.0.1"]
    secrets = on[SERVICE, "load-balancer-2"].plain["taskSpec"]["containerSpec"]["secrets"]
    (key,) = (file for file in secrets if f" ssl crt {file['fileName']}\n" in statistics_page("hush"))
    assert key["secretName"].startswith("load-balancer-2-https")
    assert (key["fileUid"], key["fileMode"]) == ("99", 0o400)


def test_the_exporter_is_configured_only_for_a_balancer_that_has_it() -> None:
    """Others would not start."""
    asked = statistics_page("hush", metrics=True).splitlines()
    place = asked.index(".if feature(PROMEX)")
    assert "use-service prometheus-exporter" in asked[place + 1]
    assert asked[place + 2] == ".endif"
    assert asked[:place] + asked[place + 3 :] == statistics_page("hush").splitlines()


@pytest.mark.parametrize(
    ("tag", "may_repeat"),
    [("2.6", True), ("3.2.9", True), ("3.3", False), ("3.4-alpine", False), ("lts", False)],
)
def test_newer_releases_get_no_two_proxies_of_one_name(tag: str, may_repeat: bool) -> None:
    site = SitePlan(replicas_name="wordpress", replicas=2)
    text = configuration(BalancerPlan(members_name="m", members=3, site=site, image=f"haproxy:{tag}"))
    names = [
        line.split()[1] for line in text.splitlines() if line.startswith(("frontend", "backend", "listen"))
    ]
    assert (len(set(names)) < len(names)) == may_repeat


@pytest.mark.parametrize(
    ("tag", "waits"), [("3.0", False), ("3.1.7", False), ("lts", False), ("3.2", True), ("3.3.1", True)]
)
def test_readers_wait_for_a_starting_load_balancer_unless_that_would_restart_an_older_stack(
    tag: str, waits: bool
) -> None:
    text = configuration(BalancerPlan(members_name="m", members=3, image=f"haproxy:{tag}"))
    assert ("accept if { nbsrv(reader) gt 0 }" in text) == waits


def test_new_ones_start_together_and_their_next_change_rolls(stacks: Stacks) -> None:
    new = again(stacks, stacks.deployed(NO_BALANCER), ALL)
    changed = again(stacks, new, {**ALL, "loadBalancer.maxConnections": 99})
    for engine, expected in ((new, [0, 0, 0]), (changed, [0, 1, 2])):
        checks = {resource.urn for resource in engine.of_type(READINESS_CHECK)}
        services = numbered(engine, SERVICE, "load-balancer-#")
        assert [len(checks & engine.before(service)) for service in services] == expected
        assert all(engine[SYNCED, "galera-3-synced"].urn in engine.before(service) for service in services)


@pytest.mark.parametrize("name", ["galera-1", "load-balancer-1"])
def test_retransmissions_are_limited_without_replacing_a_running_service(on: FakeEngine, name: str) -> None:
    service = on[SERVICE, name]
    assert "net.ipv4.tcp_retries2" in service.plain["taskSpec"]["containerSpec"]["sysctl"]
    assert "taskSpec.containerSpec.sysctl" in service.ignore_changes
