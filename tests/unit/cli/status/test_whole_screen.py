"""The whole status screen: reachable servers, parked members with their reasons, and the exit status."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any, NoReturn

import pytest

from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.commands.main import main
from galera_swarm.cli.status import alerts, show
from galera_swarm.cli.status.live import ask_stack
from galera_swarm.cli.status.report import Report
from galera_swarm.services.checks.checks_agent import report as agent
from galera_swarm.workstation.errors import ToolError
from providers.ssh import Completed, UnreachableError
from tests.unit.cli.status.fake_stack import (
    HOSTS,
    LOCKED,
    OTHER,
    SYNCED,
    UUID,
    FakeServer,
    asked,
    ok,
    outputs,
    shown,
)

PARKED = "phase=parked\n"


def status_of(words: list[str]) -> int:
    return main(["status", *words], enter=False)


@pytest.fixture(autouse=True)
def config(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace Pulumi's answer with a stack config that names no cloud."""
    monkeypatch.setattr(DeployedStack, "config", lambda *_: {})
    monkeypatch.setattr("galera_swarm.cli.status.report.read_declared", lambda _: Declared())


def test_a_locked_disk_is_named_and_not_taken_for_a_swarm_without_a_leader(servers: dict[str, Any]) -> None:
    servers |= {"10.0.0.1": LOCKED, "10.0.0.2": ok(SYNCED), "10.0.0.3": ok(SYNCED)}
    now = ask_stack(outputs())
    assert not now.problems
    assert "db-1: Docker waits for /var/lib/docker. Attach or unlock" in "".join(shown(outputs(), now))
    assert [member.state for member in now.members] == ["unreachable", "Synced", "Synced"]
    assert now.answering == set(HOSTS)


def compared(*differing: str) -> agent.Report:
    """Return the report of cluster-checks, with these objects differing on galera-2."""
    odd = {name: ["galera-2"] for name in differing}
    return agent.Report(
        schemas=agent.Compared(time=1798288049, members=["galera-1", "galera-2"], differences=odd)
    )


VOTED_OUT = "finding=voted-out\t1798288069\t{}\tkept\tu:7\tgalera-1: success\tALTER TABLE t ADD c INT\n"


@pytest.mark.parametrize(
    ("checked", "finding", "words", "code"),
    [
        (
            agent.Report(),
            VOTED_OUT.format("new"),
            ["but galera-1 was voted out", "ALTER TABLE t ADD c", "acknowledge"],
            2,
        ),
        (agent.Report(), VOTED_OUT.format("acknowledged"), ["still keeps old data", "--delete-data"], 0),
        (
            compared("table `a`.`[t]`"),
            "",
            ["but the members differ", "table `a`.`[t]`: on galera-2", "check-consistency"],
            2,
        ),
        (compared(), "", ["galera-1, galera-2 were equal"], 0),
        (agent.Report(failure="galera-1 cannot read its catalog"), "", ["could not be compared"], 0),
    ],
)
def test_differences_and_lost_votes(
    servers: dict[str, Any],
    checked: agent.Report,
    finding: str,
    words: list[str],
    code: int,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    servers |= {"10.0.0.1": ok(SYNCED + finding), "10.0.0.2": ok(SYNCED), "10.0.0.3": ok(SYNCED)}
    with_checks = outputs(checks={"service": "cluster-checks"})
    monkeypatch.setattr(DeployedStack, "all_outputs", lambda _stack, **_: with_checks)
    monkeypatch.setattr("galera_swarm.cli.status.checks.ask_checks", lambda *_: checked)
    assert status_of([]) == code
    text = " ".join(capsys.readouterr().out.split())
    assert [word for word in words if word not in text] == []
    assert status_of(["--json"]) == code
    assert json.loads(capsys.readouterr().out)["problems"] == ["consistency"][:code]
    assert status_of(["--members"]) == 0


@pytest.mark.parametrize("kind", ["view", "trigger", "event", "account"])
def test_a_differing_object_with_privileges_is_a_security_problem(servers: dict[str, Any], kind: str) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    now = replace(ask_stack(outputs()), checked=compared(f"{kind} `a`.`[t]`"))
    assert Report(stack="dev", outputs=outputs(), now=now).problems == ["consistency", "security"]
    lines = shown(outputs(), now)
    assert "an account may have gained privileges" in lines[0]
    assert lines[lines.index(f"{kind} `a`.`[t]`") - 1].startswith("Security problem")


def test_one_synced_one_parked_one_silent(servers: dict[str, Any], tmp_path: Path) -> None:
    servers["10.0.0.1"], servers["10.0.0.2"] = ok(SYNCED), ok(PARKED)
    servers["10.0.0.3"] = UnreachableError("no SSH session to 10.0.0.3")
    lines = shown(outputs(), asked(tmp_path, outputs()))
    assert lines[0] == "stack dev: 1 of 3 members Synced, 2 servers reachable"
    assert "db-1 101 - 10.0.0.1 tor01 ok Ready, Active -" in lines
    assert "db-3 103 - 10.0.0.3 tor01 unreachable Ready, Active -" in lines
    assert "galera-1 db-1 Synced Primary 3 - 10.0.0.1:13306" in lines
    assert "galera-2 db-2 parked - - - 10.0.0.2:13306" in lines
    assert "galera-3 db-3 unreachable - - - 10.0.0.3:13306" in lines
    assert "mine 2/2 nginx" in lines
    assert lines[-6:] == [
        "",
        "no SSH session to 10.0.0.3",
        "",
        "galera-2 last logged:",
        "parked for 60 s: no Primary",
        "galera-3 silent",
    ]


def answering(monkeypatch: pytest.MonkeyPatch, words: str, answer: Completed) -> None:
    usual = FakeServer.run
    monkeypatch.setattr(
        FakeServer, "run", lambda self, command, **_: answer if words in command else usual(self, command)
    )


def test_a_swarm_without_a_leader_hides_no_member(
    servers: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    answering(monkeypatch, "docker node ls", Completed(exit_status=124, stdout="", stderr=""))
    now = ask_stack(outputs())
    assert Report(stack="dev", outputs=outputs(), now=now).problems == ["swarm"]
    assert "does not have a leader" in shown(outputs(), now)[-1]


def test_agents_count_although_a_failed_up_exported_no_output(
    servers: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    answering(monkeypatch, "docker service ls", ok('{"Name": "replication-1"}'))
    answering(monkeypatch, "report.json", ok('5\n{"at": 5, "state": "refused"}'))
    assert Report(stack="dev", outputs=outputs(), now=ask_stack(outputs())).problems == ["replication"]


def test_a_member_without_a_container_is_not_running(servers: dict[str, Any], tmp_path: Path) -> None:
    gone = Completed(exit_status=3, stdout="", stderr="")
    servers |= {f"10.0.0.{n}": gone for n in (1, 2, 3)}
    now = asked(tmp_path, outputs())
    assert {member.state for member in now.members} == {"not running"}


@pytest.mark.parametrize(("status", "state"), [(124, "no answer"), (137, "no answer"), (1, "unknown")])
def test_a_query_that_times_out_is_not_taken_for_a_start(
    servers: dict[str, Any], status: int, state: str, tmp_path: Path
) -> None:
    servers |= {f"10.0.0.{n}": Completed(exit_status=status, stdout="", stderr="") for n in (1, 2, 3)}
    assert {member.state for member in asked(tmp_path, outputs()).members} == {state}


def test_a_synced_members_log_is_not_shown(servers: dict[str, Any], tmp_path: Path) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    assert not any("last logged" in line for line in shown(outputs(), asked(tmp_path, outputs())))


@pytest.mark.parametrize(
    ("reply", "code"),
    [
        ([SYNCED] * 3, 0),
        ([SYNCED, SYNCED, PARKED], 2),
        ([SYNCED, SYNCED, ""], 2),
        ([SYNCED, SYNCED, SYNCED.replace(UUID, OTHER)], 2),
        ([SYNCED, SYNCED, SYNCED.replace("Primary", "non-Primary")], 2),
    ],
)
def test_its_exit_status_is_whether_the_cluster_is_whole(
    servers: dict[str, Any], reply: list[str], code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    servers |= {f"10.0.0.{n}": ok(text) for n, text in enumerate(reply, 1)}
    monkeypatch.setattr(DeployedStack, "all_outputs", lambda _stack, **_: outputs())
    assert status_of(["--stack", "dev"]) == code
    assert status_of(["--members"]) == code


@pytest.mark.parametrize(("status", "code"), [(0, 0), (3, 2), (124, 2)])
def test_scripts_learn_that_nobody_sends_alerts(
    servers: dict[str, Any], status: int, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    monkeypatch.setattr(
        DeployedStack, "all_outputs", lambda _stack, **_: outputs(monitoring={"server": "db-2"})
    )
    reply = FakeServer("10.0.0.2", Completed(exit_status=status, stdout="[]", stderr=""))
    now = alerts.ask_alerts(reply, "db-2")
    monkeypatch.setattr(alerts, "ask_alerts", lambda *_: now)
    assert status_of([]) == code
    assert status_of(["--members"]) == 0, "the members are well"


@pytest.mark.parametrize(
    ("words", "ends", "code"), [(["--members"], True, 0), (["--members"], False, 2), ([], True, 2)]
)
@pytest.mark.parametrize("state", ["Donor/Desynced", "Joining: receiving State Transfer", ""])
def test_the_final_check_of_up_waits_for_a_donor_a_joiner_or_an_answer(
    servers: dict[str, Any],
    state: str,
    words: list[str],
    ends: bool,
    code: int,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    later = dict(servers) if ends else {}
    timed_out = Completed(exit_status=124, stdout="", stderr="")
    servers["10.0.0.3"] = ok(SYNCED.replace("Synced", state)) if state else timed_out
    monkeypatch.setattr(DeployedStack, "all_outputs", lambda _stack, **_: outputs())
    monkeypatch.setattr(show.time, "sleep", lambda _: servers.update(later))
    if state:  # the limit is only for members that do not answer
        monkeypatch.setattr(show, "_SILENT_SECONDS", 0)
    assert status_of(words) == code


def test_what_a_server_says_stays_text(
    servers: dict[str, Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    servers |= {"10.0.0.1": ok(SYNCED), "10.0.0.2": ok(SYNCED)}
    servers["10.0.0.3"] = Completed(exit_status=1, stdout="", stderr="no [red] in [/data]")
    monkeypatch.setattr(
        DeployedStack, "all_outputs", lambda _stack, **_: outputs(monitoring={"server": "db-3"})
    )
    assert status_of([]) == 2
    assert "no [red] in [/data]" in capsys.readouterr().out


def test_a_stack_without_members_is_not_well(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    nobody = {"access": {"keyFile": __file__, "hosts": []}}
    monkeypatch.setattr(DeployedStack, "all_outputs", lambda _stack, **_: nobody)
    assert status_of(["--stack", "dev"]) == 2
    assert "0 of 0 members Synced, but no member is known; 0 servers reachable" in capsys.readouterr().out


def test_watch_refreshes_until_ctrl_c(
    servers: dict[str, Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    monkeypatch.setattr(DeployedStack, "all_outputs", lambda _stack, **_: outputs())

    def pause(_seconds: float) -> None:
        if not servers["10.0.0.3"].ok:
            raise KeyboardInterrupt
        servers["10.0.0.3"] = Completed(exit_status=1, stdout="", stderr="")

    monkeypatch.setattr("galera_swarm.cli.status.watch.sleep", pause)
    assert status_of(["--watch"]) == 0
    seen = capsys.readouterr().out
    assert seen.index("3 of 3 members Synced") < seen.index("2 of 3 members Synced")


@pytest.mark.parametrize("fault", [ToolError("the state is locked")])
def test_watch_keeps_the_last_screen_while_there_is_no_answer(
    fault: Exception, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    empty = {"access": {"keyFile": "key", "hosts": []}}
    answers = iter([empty, fault, fault, empty])

    def outputs_now(_stack: str, **_: object) -> dict[str, Any]:
        answer = next(answers, KeyboardInterrupt())
        if isinstance(answer, BaseException):
            raise answer
        return answer

    monkeypatch.setattr(DeployedStack, "all_outputs", outputs_now)
    monkeypatch.setattr("galera_swarm.cli.status.watch.sleep", lambda _: None)
    assert status_of(["--watch"]) == 0
    seen = capsys.readouterr()
    assert seen.out.count("0 of 0 members Synced") == 4
    assert seen.out.count(f"refreshing has failed since: {fault}") == 2
    assert not seen.err


def test_watch_reports_a_first_failure_once_and_exits(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    fault = ToolError("no passphrase")

    def outputs_now(_stack: str, **_: object) -> NoReturn:
        raise fault

    monkeypatch.setattr(DeployedStack, "all_outputs", outputs_now)
    assert status_of(["--watch"]) == 1
    assert capsys.readouterr().err == "galera-swarm status: no passphrase\n"


def test_a_split_cluster_is_named_with_its_parts(servers: dict[str, Any], tmp_path: Path) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2)}
    servers["10.0.0.3"] = ok(SYNCED.replace(UUID, OTHER).replace("size=3", "size=1"))
    lines = shown(outputs(), asked(tmp_path, outputs()))
    assert lines[0] == "stack dev: 3 of 3 members Synced, but in 2 clusters; 3 servers reachable"
    assert any(line.endswith(f"recorded UUID {UUID}") for line in lines)
    assert lines[-3:] == ["clusters by UUID:", f"{UUID}: galera-1, galera-2", f"{OTHER}: galera-3"]


def test_another_cluster_than_the_recorded_one_is_reported(servers: dict[str, Any], tmp_path: Path) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED.replace(UUID, OTHER)) for n in (1, 2, 3)}
    lines = shown(outputs(), asked(tmp_path, outputs()))
    assert f"but in cluster {OTHER}, while the stack recorded {UUID};" in lines[0]


def test_several_members_of_one_server_are_all_judged(servers: dict[str, Any], tmp_path: Path) -> None:
    """Mode `homogeneous` with a further group: two members on a server, each of a service of its own."""
    given = outputs()
    given["access"]["hosts"] = given["access"]["hosts"][:1]
    given["access"]["hosts"][0]["members"] = [
        {"member": f"{service}-db-1", "service": service} for service in ("galera", "more")
    ]
    servers["10.0.0.1"] = ok(SYNCED)
    assert shown(given, asked(tmp_path, given))[0] == "stack dev: 2 of 2 members Synced, 1 servers reachable"
    servers["10.0.0.1"] = ok(SYNCED.replace("size=3", "size=1"))
    headline = shown(given, asked(tmp_path, given))[0]
    assert "galera-db-1 is in a component of 1, more-db-1 is in a component of 1;" in headline


def test_a_stack_that_is_not_there_is_not_healthy(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(DeployedStack, "all_outputs", lambda _stack, **_: {})
    assert status_of([]) == 1
    assert "nothing is deployed" in capsys.readouterr().err


def test_a_used_up_limit_is_a_problem_with_its_account(servers: dict[str, Any]) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (1, 2, 3)}
    full = agent.UsedUp(member="galera-2", limit="max_connections", value=200, account="shop")
    now = replace(ask_stack(outputs()), checked=agent.parse_report(agent.Report(used_up=[full]).as_json()))
    assert Report(stack="dev", outputs=outputs(), now=now).problems == ["limits"]
    first, *lines = shown(outputs(), now)
    assert "max_connections is used up" in first
    assert any("200 is used up on galera-2" in line and "account shop" in line for line in lines)
