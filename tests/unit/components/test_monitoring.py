"""Tests monitoring in the whole program: the targets, their privileges, and the effect on a running stack."""

import json
import re
from fnmatch import fnmatch
from typing import Any

import bcrypt
import pytest

from components.monitoring import grafana
from components.monitoring.config import page_access
from components.monitoring.messages import alertmanager
from galera_swarm.settings.model.monitoring import Alerts
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.own_certificate import OWN, OWN_ENDS
from tests.unit.components.stacks import (
    CERTIFICATE,
    CONFIG,
    NO_TLS,
    ROOT,
    SECRET,
    SERVICE,
    SYNCED,
    USER,
    Stacks,
    numbered,
    text,
    touched,
)
from tests.unit.docs.pages import anchors
from tests.unit.settings.config import NO_BALANCER

ON: dict[str, Any] = {"monitoring.enabled": True}
WITH_OTHERS: dict[str, Any] = {
    **ON,
    "servers.count": 4,
    "database.members": 3,
    "etcd.enabled": True,
    "consul.enabled": True,
    "loadBalancer.enabled": True,
    "loadBalancer.statsPassword": "hush-of-the-balancer",
    "monitoring.password": "hush-of-the-page",
}


@pytest.fixture(scope="module")
def on(stacks: Stacks) -> FakeEngine:
    return stacks.deployed(WITH_OTHERS)


def asked(engine: FakeEngine) -> dict[str, list[tuple[str, str, str]]]:
    """Return each job's targets: address, instance and server."""
    jobs = json.loads(text(engine, CONFIG, "monitoring-config"))["scrape_configs"]
    return {
        job["job_name"]: [
            (address, config["labels"]["instance"], config["labels"].get("server", ""))
            for config in job["static_configs"]
            for address in config["targets"]
        ]
        for job in jobs
        if "static_configs" in job
    }


def test_members_are_found_by_their_shared_name_for_consistency(on: FakeEngine) -> None:
    jobs = json.loads(text(on, CONFIG, "monitoring-config"))["scrape_configs"]
    ((found,),) = (job["dns_sd_configs"] for job in jobs if job["job_name"] == "consistency")
    (network,) = on[SERVICE, "galera-1"].plain["taskSpec"]["networksAdvanceds"]
    assert (found["names"], found["port"]) == (network["aliases"], 9200)


def test_the_metrics_relay_needs_no_ipv6(on: FakeEngine) -> None:
    assert "TCP4-LISTEN:9323" in str(on[SERVICE, "monitoring-engine-1"].plain["taskSpec"])


def test_off_it_leaves_no_trace(stacks: Stacks) -> None:
    engine = stacks.first()
    assert not [resource.name for resource in engine.registered.values() if "monitoring" in resource.name]
    assert not [key for key in engine.outputs if "monitoring" in key]
    assert "prometheus" not in text(engine, SECRET, "load-balancer-statistics")


def test_everybody_with_figures_is_asked(on: FakeEngine) -> None:
    assert asked(on) == {
        "checks": [("cluster-checks:9200", "cluster-checks", "")],
        "member": [(f"galera-{n}:3316", f"galera-{n}", f"db-{n}") for n in (1, 2, 3)],
        "server": [
            (f"monitoring-server-{n}:9100", f"monitoring-server-{n}", f"db-{n}") for n in (1, 2, 3, 4)
        ],
        "engine": [(f"monitoring-engine-{n}:9323", f"docker-{n}", f"db-{n}") for n in (1, 2, 3, 4)],
        "load-balancer": [(f"load-balancer-{n}:8404", f"load-balancer-{n}", f"db-{n}") for n in (1, 2, 3, 4)],
        "etcd": [(f"etcd-{n}:2379", f"etcd-{n}", f"db-{n}") for n in (1, 2, 3)],
        "consul": [
            (f"{server['privateIp']}:8501", f"consul-{n}", f"db-{n}")
            for n, server in enumerate(on.outputs["servers"], 1)
        ],
        "prometheus": [("127.0.0.1:9090", "prometheus", "db-4")],
        "alertmanager": [("monitoring-alerts:9093", "alertmanager", "db-4")],
    }
    assert "prometheus-exporter if { path /metrics }" in text(on, SECRET, "load-balancer-statistics")


def test_who_is_off_is_not_asked(stacks: Stacks) -> None:
    assert set(asked(stacks.deployed({**ON, **NO_BALANCER}))) == {
        "member",
        "checks",
        "server",
        "engine",
        "prometheus",
        "alertmanager",
    }


def test_members_that_share_a_service_are_asked_at_their_servers(stacks: Stacks) -> None:
    engine = stacks.deployed({**ON, "database.mode": "homogeneous", "etcd.enabled": True})
    addresses = [server["privateIp"] for server in engine.outputs["servers"]]
    assert asked(engine)["member"] == [
        (f"{address}:13306", f"galera-db-{n}", f"db-{n}") for n, address in enumerate(addresses, 1)
    ]


def test_each_server_is_watched_and_one_keeps_the_figures(on: FakeEngine) -> None:
    watching = numbered(on, SERVICE, "monitoring-server-#")
    places = [resource.plain["taskSpec"]["placement"]["constraints"] for resource in watching]
    assert places == [[f"node.labels.galera-swarm.server==db-{n}"] for n in (1, 2, 3, 4)]
    kept = on[SERVICE, "monitoring"].plain["taskSpec"]["placement"]["constraints"]
    assert kept == places[3]
    opened = {
        port["publishedPort"]: service.name
        for service in on.of_type(SERVICE)
        if service.name.startswith("monitoring")
        for port in service.plain["endpointSpec"].get("ports") or ()
    }
    assert opened == {9090: "monitoring", 9093: "monitoring-alerts"}


def test_of_an_engine_a_container_gets_nothing_but_the_socket_for_figures(on: FakeEngine) -> None:
    bound = [
        (service.name, mount["source"], mount["readOnly"])
        for service in on.of_type(SERVICE)
        for mount in service.plain["taskSpec"]["containerSpec"].get("mounts") or ()
        if mount["type"] == "bind"
    ]
    assert sorted(bound) == [
        (f"monitoring-engine-{n}", "/var/run/docker/metrics.sock", True) for n in (1, 2, 3, 4)
    ]


def test_figures_leave_room_for_a_member_on_the_same_disk(stacks: Stacks) -> None:
    engine = stacks.deployed({**ON, "monitoring.keepDays": 3650, "monitoring.keepGb": 7})
    given = engine[SERVICE, "monitoring"].plain["taskSpec"]["containerSpec"]["args"]
    assert {"--storage.tsdb.retention.time=3650d", "--storage.tsdb.retention.size=7GB"} <= set(given)


def test_no_alert_begins_again_when_prometheus_does(on: FakeEngine) -> None:
    """It takes up those again that wait at least as long as its grace period; the others would seem over."""
    given = on[SERVICE, "monitoring"].plain["taskSpec"]["containerSpec"]["args"]
    grace = next((argument.partition("=")[2] for argument in given if "for-grace-period=" in argument), "10m")
    rules = (ROOT / "galera_swarm" / "services" / "monitoring" / "alerts.yml").read_text()
    waits = [minutes(duration) for duration in re.findall(r"for: (\w+)", rules)]
    assert len(waits) == rules.count("- alert: ")
    assert min(filter(None, waits)) >= minutes(grace), "one without a wait fires at the first evaluation"


def minutes(duration: str) -> int:
    """Return the minutes of a duration in Prometheus' notation."""
    return int(duration[:-1]) * {"m": 1, "h": 60}[duration[-1]]


def test_its_own_pages_are_where_the_output_says(on: FakeEngine) -> None:
    container = on[SERVICE, "monitoring"].plain["taskSpec"]["containerSpec"]
    (file,) = (config["fileName"] for config in container["configs"] if "pages" in config["configName"])
    given = on.outputs["monitoring"]
    folder, _, name = file.rpartition("/")
    assert given["overview"] == f"{given['url']}/consoles/{name}"
    assert f"--web.console.templates={folder}" in container["args"]
    page = text(on, CONFIG, "monitoring-pages")
    assert page.index("<!DOCTYPE html>") > page.index('{{define "cluster"}}')
    assert not re.search(r"<script|src=|@import|url\(|https?:", page), "something from elsewhere"


def test_grafana_finds_figures_and_dashboards_from_the_first_minute(stacks: Stacks, on: FakeEngine) -> None:
    word = "a$HOME$$word"
    engine = stacks.deployed({**ON, "monitoring.grafana.enabled": True, "monitoring.password": word})
    container = engine[SERVICE, "monitoring-grafana"].plain["taskSpec"]["containerSpec"]
    files = {file["fileName"]: file for file in container["configs"] + container["secrets"]}
    assert container["commands"] == ["/bin/sh", grafana.START]
    (source,) = json.loads(text(engine, SECRET, "monitoring-grafana-source"))["datasources"]
    assert source["url"] == "https://monitoring:9090"
    assert source["secureJsonData"]["tlsCACert"] == engine.outputs["authority"]
    assert {container["env"][f"GF_SERVER_CERT_{part}"] for part in ("FILE", "KEY")} <= set(files)
    assert source["secureJsonData"]["basicAuthPassword"] == "a$$HOME$$$$word", "it would expand $HOME"
    (provider,) = json.loads(text(engine, CONFIG, "monitoring-grafana-provider"))["providers"]
    boards = {path for path in files if path.startswith(provider["options"]["path"])}
    assert {path.rpartition("/")[2] for path in boards} == {
        file.name for file in (ROOT / "galera_swarm" / "services" / "monitoring" / "dashboards").iterdir()
    }
    assert container["env"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"] in boards
    assert word not in json.dumps(container)
    assert {secret["fileUid"] for secret in container["secrets"]} == {"472"}, (
        "the image's user could not read it"
    )
    assert engine.outputs["monitoring"]["grafana"].endswith(":3000")
    assert "grafana" not in on.outputs["monitoring"]


def test_agents_of_backups_write_where_the_server_is_watched(stacks: Stacks) -> None:
    backup = {"backup.enabled": True}
    engine = stacks.deployed({**ON, **backup})

    def mounts(name: str, deployed: FakeEngine = engine) -> dict[str, str]:
        container = deployed[SERVICE, name].plain["taskSpec"]["containerSpec"]
        return {mount["source"]: mount["target"] for mount in container["mounts"]}

    written, read = (mounts(name)["backup-figures"] for name in ("backup-1", "monitoring-server-1"))
    arguments = engine[SERVICE, "monitoring-server-1"].plain["taskSpec"]["containerSpec"]["args"]
    assert written == read
    (directories,) = (
        argument.partition("=")[2] for argument in arguments if "textfile.directory" in argument
    )
    assert fnmatch(read, directories)
    (no_disks,) = (
        argument.partition("exclude=")[2] for argument in arguments if "mount-points-exclude" in argument
    )
    assert re.match(no_disks, read), "it would count as a disk"
    assert "backup-figures" not in mounts("monitoring-server-1", stacks.deployed(ON))
    assert "backup-figures" not in mounts("backup-1", stacks.deployed(backup))


def test_it_holds_up_no_member(on: FakeEngine) -> None:
    synced = {on[SYNCED, f"galera-{n}-synced"].urn for n in (1, 2, 3)}
    for service in on.of_type(SERVICE):
        if service.name.startswith("monitoring"):
            assert synced <= on.before(service)
    ahead = on.before(on[SERVICE, "galera-1"])
    assert {urn.rpartition("::")[2] for urn in ahead if "monitoring" in urn} == {"monitoring-ports"}


def test_the_account_has_no_right(on: FakeEngine) -> None:
    account = on[USER, "monitoring-account"].plain
    assert (account["user"], list(account["grants"])) == ("swarm_monitoring", [])


def test_query_statistics_reach_the_members_the_exporter_and_its_account(stacks: Stacks) -> None:
    engine = stacks.deployed({**ON, "database.queryStatistics": True})
    member, exporter = (
        engine[SERVICE, name].plain["taskSpec"]["containerSpec"]
        for name in ("galera-1", "monitoring-members")
    )
    assert member["env"]["GALERA_QUERY_STATISTICS"] == "on"
    assert "--collect.perf_schema.eventsstatements" in exporter["args"]
    (grant,) = engine[USER, "monitoring-account"].plain["grants"]
    assert grant == {"on": "performance_schema.events_statements_summary_by_digest", "privileges": ["SELECT"]}


def test_prometheus_sends_passwords_only_to_verified_servers(on: FakeEngine) -> None:
    whole = json.loads(text(on, CONFIG, "monitoring-config"))
    logins = [
        job for job in whole["scrape_configs"] + whole["alerting"]["alertmanagers"] if "basic_auth" in job
    ]
    assert len(logins) == 5
    (trusted,) = {job["tls_config"]["ca_file"] for job in logins}
    assert {job["scheme"] for job in logins} == {"https"}
    assert trusted in str(on[SERVICE, "monitoring"].plain["taskSpec"]["containerSpec"]["configs"])


@pytest.mark.parametrize("service", ["monitoring", "monitoring-alerts", "monitoring-members"])
def test_whatever_takes_the_password_has_a_certificate_for_its_name(on: FakeEngine, service: str) -> None:
    served = json.loads(text(on, SECRET, "monitoring-page-access"))["tls_server_config"]
    secrets = on[SERVICE, service].plain["taskSpec"]["containerSpec"]["secrets"]
    assert set(served.values()) <= {file["fileName"] for file in secrets}
    issued = on[CERTIFICATE, "monitoring-https"].plain
    assert service in issued["dns_names"]
    assert on.outputs["monitoring"]["url"] in {f"https://{address}:9090" for address in issued["addresses"]}


def test_passwords_are_in_secrets_only(on: FakeEngine) -> None:
    shown = json.dumps([resource.plain for resource in on.of_type(SERVICE, CONFIG)], default=str)
    assert "hush" not in shown
    assert text(on, SECRET, "monitoring-stats-password") == "hush-of-the-balancer"


@pytest.mark.parametrize(
    ("changes", "names"),
    [
        (NO_TLS, set()),
        ({**NO_TLS, "consul.enabled": True}, {"authority", *(f"consul-{n}-certificate" for n in (1, 2, 3))}),
        (
            {**NO_TLS, "etcd.enabled": True},
            {"authority", "monitoring-etcd-client", *(f"etcd-{n}-certificate" for n in (1, 2, 3))},
        ),
        ({"database.tls.members": "none"}, {"authority", "galera-certificate"}),
        (
            {},
            {"authority", "galera-certificate", "galera-members", "galera-members-certificate"},
        ),
    ],
)
def test_the_expiry_of_every_certificate_is_exported(
    stacks: Stacks, changes: dict[str, Any], names: set[str]
) -> None:
    engine = stacks.deployed({**ON, **NO_BALANCER, **changes})
    (group,) = json.loads(text(engine, CONFIG, "monitoring-facts"))["groups"]
    assert {rule["labels"]["certificate"] for rule in group["rules"]} == {
        "authority",
        "monitoring-https",
        *names,
    }


def test_the_expiry_of_the_users_certificate_is_exported(stacks: Stacks) -> None:
    engine = stacks.deployed({**ON, **NO_BALANCER, "database.tls": {**OWN, "members": "none"}})
    (group,) = json.loads(text(engine, CONFIG, "monitoring-facts"))["groups"]
    given = {rule["labels"]["certificate"]: rule["expr"] for rule in group["rules"]}
    assert given.keys() == {"database.tls.certificate", "authority", "monitoring-https"}
    assert given["database.tls.certificate"] == f"vector({OWN_ENDS.timestamp():.0f})"


def test_the_page_knows_its_password_by_the_same_hash_each_time() -> None:
    users = json.loads(page_access("hush", "salt"))["basic_auth_users"]
    assert bcrypt.checkpw(b"hush", users["admin"].encode())
    assert not bcrypt.checkpw(b"hush!", users["admin"].encode())
    assert page_access("hush", "salt") == page_access("hush", "salt") != page_access("hush", "pepper")


def test_switched_on_it_restarts_who_tells_figures_and_no_member(stacks: Stacks, on: FakeEngine) -> None:
    off = stacks.deployed({**WITH_OTHERS, "monitoring.enabled": False})
    changed = touched(stacks.deployed(WITH_OTHERS, previous=off))
    updated = {
        what.split()[-1] for what, how in changed.items() if what.startswith(SERVICE) and how == "update"
    }
    assert updated == {"cluster-checks"} | {
        f"{name}-{n}" for name in ("consul", "load-balancer") for n in (1, 2, 3, 4)
    }
    assert touched(stacks.deployed(WITH_OTHERS, previous=on)) == {}


def test_each_alert_names_a_section_that_there_is() -> None:
    rules = (ROOT / "galera_swarm" / "services" / "monitoring" / "alerts.yml").read_text()
    helps = re.findall(r"help: (\S+)#(\S+)", rules)
    assert len(helps) == rules.count("- alert: ")
    assert [anchor for page, anchor in helps if anchor not in anchors(ROOT / page)] == []


@pytest.mark.parametrize(
    ("alerts", "kinds", "recipients"),
    [
        ({}, set(), []),
        ({"webhook": "https://example.com/key"}, {"webhook_configs"}, []),
        (
            {"mail": {"to": ["a@b.c", "d@e.f"], "sender": "g@b.c", "server": "s:25"}},
            {"email_configs"},
            ["a@b.c, d@e.f"],
        ),
    ],
)
def test_each_configured_receiver_gets_alerts(
    alerts: dict[str, Any], kinds: set[str], recipients: list[str]
) -> None:
    (receiver,) = json.loads(alertmanager(Alerts.model_validate_json(json.dumps(alerts)), "dev"))["receivers"]
    assert set(receiver) - {"name"} == kinds
    assert [config["to"] for config in receiver.get("email_configs", ())] == recipients


@pytest.mark.parametrize(
    ("server", "tls", "begins"),
    [("s.test:587", True, True), ("s.test:587", False, False), ("s.test:465", True, False)],
)
def test_mail_goes_by_tls_however_it_begins(server: str, tls: bool, begins: bool) -> None:
    """On port 465 a server offers no STARTTLS, for which Alertmanager would wait."""
    mail = {"to": ["a@b.c"], "sender": "g@b.c", "server": server, "tls": tls}
    (receiver,) = json.loads(alertmanager(Alerts.model_validate_json(json.dumps({"mail": mail})), "dev"))[
        "receivers"
    ]
    assert receiver["email_configs"][0]["require_tls"] is begins
