"""Each check of a server finds its damage, and `status` and `doctor` never contradict each other."""

from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from client.server_checks import CHECKS
from client.server_faults import PATCHING_LABEL
from components.preflight import Finding
from operations.doctor.servers import diagnose
from status.faults import stack_faults
from status.live import StackNow, ask_stack
from status.servers import diagnosed
from tests.unit.client.fake_server import CHAINS, FIREWALL, NAMES, OUTPUTS, Damage, FakeServer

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
    "only 97 of its 3906 MB": Damage({"MemAvailable": "100000"}),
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
CLOCK = Damage(ahead=3600)


def status(damages: Mapping[str, Damage]) -> tuple[StackNow, list[str]]:
    """Return what `status` collects, and the commands that it runs."""
    servers = {name: FakeServer(name, damages) for name in NAMES}

    def connect(target, **_):
        return nullcontext(servers[target.host])

    with patch("status.live.connect", connect), patch("status.servers.connect", connect):
        now = diagnosed(OUTPUTS, ask_stack(OUTPUTS))
    return now, [command for server in servers.values() for command in server.commands]


def doctor(damages: Mapping[str, Damage]) -> list[Finding]:
    return diagnose(OUTPUTS, {name: FakeServer(name, damages) for name in NAMES})


def sentences(findings: list[Finding], *, is_warning: bool) -> list[str]:
    found = (finding for finding in findings if finding.is_warning == is_warning and finding.check != "clock")
    return [f"{finding.server}: {finding.problem}. {finding.fix}" for finding in found]


@pytest.mark.parametrize("words", PROBLEMS)
def test_a_problem_fails_status(words: str) -> None:
    (text,) = stack_faults(status({"db-2": PROBLEMS[words]})[0])["servers"]
    assert text.startswith("db-2: ")
    assert words in text


@pytest.mark.parametrize("words", WARNINGS)
def test_a_warning_is_shown_and_fails_nothing(words: str) -> None:
    now, _ = status({"db-2": WARNINGS[words]})
    assert not stack_faults(now)
    assert [words in text for text in now.upkeep] == [True]


@pytest.mark.parametrize("name", HEALTHY)
def test_a_healthy_server_has_no_finding_and_is_spared_the_list_of_tasks(name: str) -> None:
    now, commands = status({"db-2": HEALTHY[name]})
    assert (stack_faults(now), now.upkeep, doctor({"db-2": HEALTHY[name]})) == ({}, (), [])
    assert len(commands) == 3 * len(("survey", "nodes", "services", "member"))


@pytest.mark.parametrize("check", CHECKS, ids=lambda check: check.find.__name__)
def test_each_check_has_a_case(check) -> None:
    cases = [{"db-2": damage} for damage in (*PROBLEMS.values(), *WARNINGS.values())]
    cases += [dict.fromkeys(NAMES, damage) for damage in (FAILED, LEFT)]
    with patch("client.server_faults.CHECKS", [check]):
        assert any(map(doctor, cases))


@settings(max_examples=300, derandomize=True)
@given(
    st.dictionaries(
        st.sampled_from(NAMES),
        st.lists(
            st.sampled_from([*PROBLEMS.values(), *WARNINGS.values(), *HEALTHY.values(), CLOCK]),
            min_size=1,
            max_size=3,
        ),
    )
)
def test_status_and_doctor_agree_on_findings_severities_and_fixes(drawn: dict[str, list[Damage]]) -> None:
    damages = {
        name: replace(parts[0], facts={key: value for part in parts for key, value in part.facts.items()})
        for name, parts in drawn.items()
    }
    now, findings = status(damages)[0], doctor(damages)
    assert stack_faults(now).get("servers", []) == sentences(findings, is_warning=False)
    assert list(now.upkeep) == sentences(findings, is_warning=True)
    assert ("clocks" in stack_faults(now)) == any(finding.check == "clock" for finding in findings)


def test_a_flushed_filter_gives_both_findings_and_leaves_the_server_a_working_node() -> None:
    diagnosis = status({"db-2": Damage({"jump": "PREROUTING DOCKER"})})[0].diagnosis
    found = [(fault.topic, fault.remedy.is_repaired_by_up) for fault in diagnosis.findings()]
    assert (found, diagnosis.faults()) == ([("firewall", True), ("chains", True)], [])


def test_doctor_names_a_missing_leader_and_a_server_that_it_could_not_check() -> None:
    leaderless = dict.fromkeys(NAMES, Damage(swarm={"Cluster": None}))
    assert {finding.problem for finding in doctor(leaderless)} == {"the swarm does not have a leader"}
    (finding,) = diagnose({}, {"db-1": FakeServer("db-1", {})})
    assert "were not checked" in finding.problem
