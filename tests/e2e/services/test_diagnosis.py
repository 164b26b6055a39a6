"""`test-alert`, `top-queries`, `report` and the silences of `up` and `patch`, as a user types them.

The tests share one stack, which also has a certificate of the user's own, and run in order.
"""

import json
import re
import secrets
import ssl
import subprocess
import sys
import tarfile
import urllib.request
from base64 import b64encode
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pymysql
import pytest

from galera_swarm.cli.operations.planned_work import LEASE_SECONDS, SETTLE_SECONDS
from galera_swarm.sandbox.nodes.layout import PRIVATE_GATEWAY
from galera_swarm.settings import stack_file
from tests import certificate_chain as chain
from tests import https
from tests.e2e.cloud import bring_images, guests, on_node
from tests.e2e.fake_receivers import SERVICES, FakeReceivers, fake_receivers
from tests.e2e.figures import Figures
from tests.e2e.full_stack import images_of
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

NAME = "test-diagnosis"
STACK = Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml")
PASSWORD, IN_OPTIONS = f"it's {secrets.token_hex(8)}", secrets.token_hex(8)
MEMBERS = ("galera-1", "galera-2", "galera-3")
#: This machine, as the sandbox's servers reach it.
HERE = PRIVATE_GATEWAY


def run(command: str, *words: str, stdin: str = "", status: int = 0) -> str:
    """Return what `galera-swarm COMMAND` prints on both streams."""
    line = [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words]
    done = subprocess.run(line, cwd=ROOT, input=stdin, capture_output=True, text=True, check=False)
    assert done.returncode == status, (
        f"galera-swarm {command}: {done.returncode}\n{done.stdout}\n{done.stderr}"
    )
    return (done.stderr + done.stdout).strip()


def configure(receivers: FakeReceivers) -> None:
    STACK.config = dev_config()
    STACK.set("servers.hostnamePrefix", "diagnosis")
    STACK.set("monitoring.enabled", True)
    STACK.set("database.myCnf", f"[mysqld]\n# password = {IN_OPTIONS}\n")
    # The root comes first, and `cat` has joined files without a last line end.
    STACK.set(
        "database.tls.certificate", chain.ROOT.pem.strip() + chain.LEAF.pem.strip() + chain.INTERMEDIATE.pem
    )
    STACK.set("database.tls.authority", f"\ufeff{chain.ROOT.pem}")
    run("config", "set", "database.tls.key", stdin=chain.LEAF.key().replace("\n", "\r\n"))
    run("config", "set", "database.rootPassword", stdin=PASSWORD)
    run("config", "set", "monitoring.alerts", stdin=json.dumps(receivers.keys))


@pytest.fixture(scope="module")
def receivers(running_sandbox: None) -> Iterator[FakeReceivers]:
    with fake_receivers(HERE) as made:
        yield made


@pytest.fixture(scope="module")
def outputs(receivers: FakeReceivers) -> Iterator[dict[str, Any]]:
    try:
        configure(receivers)
        bring_images(*images_of(stack_file.read(STACK.config_file)))
        run("up")
        yield json.loads(run("output", "--json", "--show-secrets"))
    finally:
        if guests("diagnosis-"):
            STACK.take_away()
        STACK.config_file.unlink(missing_ok=True)


def prometheus(outputs: dict[str, Any]) -> Figures:
    return Figures.of_stack(outputs)


def silences(outputs: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the silences, oldest first."""
    manager = Figures.of_stack(outputs, "alerts")
    return sorted(json.loads(manager.read("api/v2/silences")), key=lambda silence: silence["startsAt"])


def seconds_left(silence: dict[str, Any]) -> float:
    return (datetime.fromisoformat(silence["endsAt"]) - datetime.now(UTC)).total_seconds()


def test_members_serve_an_untidy_certificate_file_in_order(outputs: dict[str, Any]) -> None:
    trusting = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trusting.check_hostname = False
    trusting.load_verify_locations(cadata=outputs["databaseAuthority"])
    host = outputs["database"]["endpoints"][0]["host"]
    with (
        pymysql.connect(host=host, user="root", password=PASSWORD, ssl=trusting) as client,
        client.cursor() as cursor,
    ):
        cursor.execute("SHOW SESSION STATUS LIKE 'Ssl_version'")
        assert cursor.fetchall()[0][1].startswith("TLS")


def test_an_up_without_changes_silences_nothing(outputs: dict[str, Any]) -> None:
    assert run("up").endswith("no changes")
    assert silences(outputs) == []


def test_a_refresh_from_a_workstation_with_many_cores_loses_nothing(outputs: dict[str, Any]) -> None:
    """This stack has far more Docker objects than the ten connections that sshd accepts by default."""
    STACK.run("refresh", "--yes", "--skip-preview", "--parallel", "64")
    assert STACK.changes() == {}


def test_a_rolling_restart_is_silenced_until_shortly_after_its_end(outputs: dict[str, Any]) -> None:
    await_condition(
        "metrics",
        lambda: len(prometheus(outputs).of("galera_swarm_falls_on_restart{job='member'}")) == 3,
        300,
    )
    assert "set database.queryStatistics: true" in run("top-queries", status=1)
    run("config", "set", "database.queryStatistics", "true")
    output = run("up")
    assert "silence" not in output, "a warning"
    (silence,) = silences(outputs)
    assert silence["comment"] == "planned work: galera-swarm up"
    assert seconds_left(silence) <= SETTLE_SECONDS
    assert "MemberDown" in silence["matchers"][0]["value"]


def test_every_service_accepts_the_test_alert(outputs: dict[str, Any], receivers: FakeReceivers) -> None:
    output = run("test-alert")
    assert set(re.findall(r"(\w+) +accepted", output)) == {
        "Slack",
        "Discord",
        "Teams",
        "PagerDuty",
        "webhook",
    }
    for name, messages in receivers.accepted.items():
        assert "Test alert from galera-swarm" in json.dumps(messages), name
    generic = receivers.accepted["webhook"][0]
    assert [name for name, judge in SERVICES.items() if judge(generic)[0] < 300] == ["webhook"]


def test_a_statement_in_an_alert_stays_text(outputs: dict[str, Any], receivers: FakeReceivers) -> None:
    summary = "INSERT '<!channel> & [pay](http://a.test) *x*' " + "long " * 1000
    alert = {"labels": {"alertname": "TestAlert", "test": "text"}, "annotations": {"summary": summary}}
    login = b64encode(f"admin:{outputs['monitoringPassword']}".encode()).decode()
    headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
    request = urllib.request.Request(
        f"{outputs['monitoring']['alerts']}/api/v2/alerts", json.dumps([alert]).encode(), headers
    )
    https.opener(outputs["authority"]).open(request, timeout=30).close()

    def got(name: str) -> Any:
        return next(
            (message for message in receivers.accepted[name] if "INSERT" in json.dumps(message)), None
        )

    await_condition("a message for each service", lambda: all(map(got, SERVICES)), 120)
    assert "INSERT '&lt;!channel&gt; &amp; [pay]" in got("slack")["attachments"][0]["text"]
    assert r"\<!channel> & \[pay](http://a.test) \*x\*" in got("discord")["embeds"][0]["description"]
    assert "[pay] (http" in got("teams")["attachments"][0]["content"]["body"][1]["text"]
    assert got("pagerDuty")["payload"]["summary"].startswith(f"[{NAME}] INSERT '<!channel>")


def test_top_queries_are_summed_over_the_members(outputs: dict[str, Any]) -> None:
    run("sql", "demo", "-e", "CREATE TABLE `<b>` (id INT PRIMARY KEY); INSERT INTO `<b>` VALUES (1)")
    for member in MEMBERS:
        run(
            "sql",
            "demo",
            "--member",
            member,
            "-e",
            "SET wsrep_sync_wait = 1; SELECT SLEEP(1), 'a-value' FROM `<b>`",
        )
    listed = json.loads(run("top-queries", "--json"))["queries"]
    (slow,) = (query for query in listed if "SLEEP" in query["query"])
    assert (slow["database"], slow["calls"], slow["seconds"] >= 3) == ("demo", 3, True)
    assert "a-value" not in slow["query"]
    assert "SHOW" not in json.dumps(listed), "the stack's own checks"
    assert "SLEEP" not in run("top-queries", "--seconds", "1")
    row = re.compile(rf" 3 \S+ \S+ demo {re.escape(slow['query'])}")
    await_condition("the same on the dashboard", lambda: bool(row.search(prometheus(outputs).page())), 180, 2)


@pytest.mark.parametrize(("span", "time"), [("10m", r"\d\d:\d\d"), ("60h", r"\w{3} \d\d:\d\d")])
def test_graphs_have_axes(outputs: dict[str, Any], span: str, time: str) -> None:
    page = prometheus(outputs).page(**{"for": span})
    assert re.search(rf"Receive queue [^A-Z]* [\d.]+ [\d.]+ 0 {time} {time} {time} UTC", page), page


def test_no_secret_is_in_a_report(outputs: dict[str, Any], receivers: FakeReceivers, tmp_path: Path) -> None:
    """Not even one that a container has logged. Docker's secrets are read on a server, past the command."""
    container = "$(docker ps -q --filter name=galera-3)"
    leak = "for s in /run/secrets/*; do echo leaked $(cat $s); done >/proc/1/fd/1"
    on_node("diagnosis-3", f"docker exec {container} sh -c '{leak}'")
    leaked = re.findall(r"leaked (.+)", on_node("diagnosis-3", f"docker logs {container} 2>&1"))
    assert PASSWORD in leaked
    run("report", "--file", str(tmp_path / "report.tar.gz"))
    with tarfile.open(tmp_path / "report.tar.gz") as archive:
        files = {
            member.name.partition("/")[2]: archive.extractfile(member).read().decode() for member in archive
        }
    ssh_key = (ROOT / outputs["access"]["keyFile"]).read_text()
    hidden = [
        *leaked,
        *(IN_OPTIONS, receivers.token, "sandbox-key", outputs["monitoringPassword"]),
        *outputs["databaseUserPasswords"].values(),
        *(key.splitlines()[2] for key in (chain.LEAF.key(), ssh_key)),
    ]
    assert [(name, secret) for name, text in files.items() for secret in hidden if secret in text] == []
    assert files["servers/diagnosis-3/logs/galera-3.log"].count("leaked [secret]") == len(leaked)
    assert "3 of 3 members Synced" in files["status.txt"]
    assert json.loads(files["config.json"])["servers"]["hostnamePrefix"] == "diagnosis"
    assert outputs["database"]["clusterUuid"] in files["outputs.json"]
    assert "Server Version" in files["servers/diagnosis-1/docker.txt"]


def test_planned_restarts_are_not_counted(outputs: dict[str, Any]) -> None:
    """The rules judge a restart a minute after it. test_rules.py shows that they count other restarts."""
    figures = prometheus(outputs)
    judged = "resets(galera_swarm_falls_on_restart{job='member'}[1h] offset 90s) > 0"
    await_condition("the restart of each member", lambda: set(figures.of(judged)) == set(MEMBERS), 300, 2)
    assert figures.of("count_over_time(galera_swarm_unplanned_restart{job='member'}[1h])") == {}


def test_the_test_alert_resolves(outputs: dict[str, Any], receivers: FakeReceivers) -> None:
    events = receivers.accepted["pagerDuty"]
    (incident,) = {event["dedup_key"] for event in events if "Test alert" in event["payload"]["summary"]}
    resolves = (incident, "resolve")
    await_condition(
        "its end", lambda: resolves in [(event["dedup_key"], event["event_action"]) for event in events], 240
    )


def test_patch_silences_one_server_even_if_that_runs_alertmanager(outputs: dict[str, Any]) -> None:
    for host in outputs["servers"]:  # no updates from Debian
        on_node(host["hostname"], "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*")
    server, before = outputs["monitoring"]["server"], {silence["id"] for silence in silences(outputs)}
    output = run("patch", "--reboot", "--server", server)
    assert "1 rebooted" in output
    (silence,) = (
        silence
        for silence in silences(outputs)
        if silence["id"] not in before and silence["status"]["state"] == "active"
    )
    assert silence["comment"] == "planned work: galera-swarm patch"
    assert {matcher["name"]: matcher["value"] for matcher in silence["matchers"]}["server"] == f"{server}|"
    assert seconds_left(silence) <= SETTLE_SECONDS


@pytest.mark.parametrize("is_killed_too", [False, True])
def test_the_silence_of_a_killed_up_ends(outputs: dict[str, Any], is_killed_too: bool) -> None:
    """At once if its helper process survives, which sees its stdin close; else it expires."""
    before = len(silences(outputs))
    command = [
        str(ROOT / "tools" / "run"),
        "python",
        "-m",
        "galera_swarm.cli.operations.monitoring.during_up",
        NAME,
    ]
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE) as helper:
        await_condition("a silence", lambda: len(silences(outputs)) > before, 120)
        if is_killed_too:
            helper.kill()
    last = silences(outputs)[-1]
    assert last["status"]["state"] == ("active" if is_killed_too else "expired")
    assert seconds_left(last) <= LEASE_SECONDS


def test_a_receiver_that_refuses_is_named_with_its_answer(
    outputs: dict[str, Any], receivers: FakeReceivers
) -> None:
    """The last one: it fires AlertsUnsent."""
    receivers.outages = {"slack": (404, "no_service"), "teams": (503, "busy")}
    output = run("test-alert", status=2)
    assert re.search(r"Slack +FAILED: unexpected status code 404: no_service\n", output), output
    assert re.search(r"Teams +FAILED: unexpected status code 503: busy\n", output), output
    assert set(re.findall(r"(\w+) +accepted", output)) == {"Discord", "PagerDuty", "webhook"}
    assert receivers.token not in output
