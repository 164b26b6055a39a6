"""Repairs are shown before they happen, and work that is left decides the exit status. Pulumi is a fake."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.deploy.changes import losses, screen
from galera_swarm.cli.operations.lifecycle import up
from galera_swarm.cli.operations.repair import drift
from galera_swarm.cli.operations.repair.plan import Plan, Repair
from galera_swarm.cli.operations.repair.services import plan_services
from galera_swarm.cli.status import after_up, backup
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.settings import default_tls
from galera_swarm.workstation.errors import ToolError
from providers.ssh import SshError
from providers.stateless import StatelessProvider
from tests.printed import piped
from tests.unit.cli.operations.deploy.fake_stack import playing
from tests.unit.settings.old_images import member

SKIPPED = Plan(unchecked=["server db-3: timed out"])
SERVING = {"checked": None, "probes": ()}
RESET = {
    "op": "update",
    "urn": "urn:pulumi:dev::p::pulumi-python:dynamic/galera:DatabaseUser::app",
    "oldState": {
        "custom": True,
        "inputs": {"user": "app", "host": "%"},
        "outputs": {"to_reset": ["password"]},
    },
}


def plan_of(carry_out=tuple) -> Plan:
    return Plan([Repair(fault="a port is lost", action="Docker restarts", carry_out=carry_out)])


@pytest.mark.parametrize(("words", "calls"), [("preview", 0), ("preview --raw", 0), ("up", 1)])
def test_a_repair_is_shown_by_both_and_made_by_up(monkeypatch, tmp_path, capsys, words, calls) -> None:
    repair = Mock(return_value=[])
    with playing(monkeypatch, tmp_path, plans=[plan_of(repair)]):
        assert main(words.split()) == 0
    output = capsys.readouterr().out
    assert "! a port is lost; Docker restarts" in output
    assert "change nothing" not in output
    assert repair.call_count == calls


@pytest.mark.parametrize(
    ("is_still_planned", "failing", "steps"),
    [(True, None, ["up", "repair", "refresh"]), (False, None, ["up"]), (True, "up", ["up"])],
)
def test_a_last_repair_follows_pulumi(monkeypatch, tmp_path, is_still_planned, failing, steps) -> None:
    def carry_out() -> list[str]:
        log.append("repair")
        return []

    plan = Plan([Repair(fault="short", action="long", carry_out=carry_out, refresh=["urn"], is_last=True)])
    with playing(monkeypatch, tmp_path, plans=[plan] * (1 + is_still_planned), failing=failing) as log:
        assert main(["up"]) == bool(failing)
    assert [step for step in log if step in ("up", "repair", "refresh")] == steps


def test_repairs_are_shown_before_the_question_and_wait_for_it(monkeypatch, tmp_path, capsys) -> None:
    repair = Mock()
    with playing(monkeypatch, tmp_path, plans=[plan_of(repair)], steps=[RESET]), pytest.raises(ToolError):
        up.bring_up("dev", confirm=Mock(side_effect=ToolError("declined")))
    assert "a port is lost" in capsys.readouterr().out
    repair.assert_not_called()


@pytest.mark.parametrize(
    ("outputs", "runs"), [({}, 1), ({up.HELD_PORTS: [6446]}, 2), ({default_tls.OUTPUT: "required"}, 2)]
)
def test_a_step_towards_tls_gets_one_more_run(monkeypatch, tmp_path, outputs, runs) -> None:
    with playing(monkeypatch, tmp_path, outputs=outputs, changed={"update": 2}) as log:
        assert up.bring_up("dev") == {"update": 2 * runs}
    assert log.count("up") == runs


def test_members_older_than_0_7_0_are_refused_before_any_repair(monkeypatch, tmp_path, capsys) -> None:
    repair = Mock()
    with playing(monkeypatch, tmp_path, plans=[plan_of(repair)], further=[member()]) as log:
        assert main(["up"]) == 1
    assert "commit 10775433" in capsys.readouterr().err
    assert (repair.called, "up" in log) == (False, False)


def test_writes_are_watched_from_the_first_change_on(monkeypatch, tmp_path) -> None:
    watch = Mock()
    with playing(monkeypatch, tmp_path, plans=[Plan(), plan_of()], watch=watch):
        assert (main(["up"]), watch.called) == (0, False)
        assert (main(["up"]), watch.called) == (0, True)


def test_a_fault_that_the_plan_lacks_is_only_reported(monkeypatch, tmp_path) -> None:
    repair = Mock()
    with playing(monkeypatch, tmp_path, plans=[SKIPPED, plan_of(repair)]):
        assert main(["up"]) == 5
    repair.assert_not_called()


@pytest.mark.parametrize(
    ("facts", "missing"),
    [
        ({"plans": [plan_of()] * 2}, "not repaired: a port is lost"),
        ({"plans": [plan_of(Mock(side_effect=KeyError))] * 2}, "not repaired: a port is lost"),
        ({"plans": [SKIPPED] * 2}, "not checked: server db-3"),
        ({"plans": [Plan(faults=["a database is missing"])] * 2}, "a database is missing"),
        ({"missing": ["the members differ"]}, "the members differ"),
        ({"plans": [SKIPPED]}, ""),
        ({"plans": [SKIPPED] * 3, "settling": 60}, ""),
    ],
    ids=["postponed", "crashed", "skipped", "left alone", "status", "replaced server", "slow server"],
)
def test_what_is_left_decides_the_exit_status(monkeypatch, tmp_path, capsys, facts, missing) -> None:
    with playing(monkeypatch, tmp_path, **facts) as log:
        assert main(["up"]) == (5 if missing else 0)
    assert "up" in log
    assert missing in capsys.readouterr().err


@pytest.mark.parametrize("differences", [(), ("demo.t",)])
def test_members_that_differ_are_work_that_is_left(differences) -> None:
    now = SimpleNamespace(findings={"": SimpleNamespace(differences=differences)}, shown=(), **SERVING)
    assert len(after_up.missing(Mock(now=now))) == len(differences)


@pytest.mark.parametrize(
    ("log", "answer", "missing"),
    [("none", "foreign\n", ["no backups are taken: foreign"]), ("none", "", []), ("good", "not asked", [])],
)
def test_an_agent_that_does_not_archive_is_asked_for_the_owner(monkeypatch, log, answer, missing) -> None:
    agent = backup.AgentNow(server="db-1", health=backup.read_health(f"backup\t0\tnone\t\nlog\t0\t{log}\t"))
    now = SimpleNamespace(findings={}, shown=[[agent] * (view is backup.VIEW) for view in VIEWS], **SERVING)
    outputs = {"backup": {"agents": [{"server": "db-1", "service": "backup-1"}]}}
    fake_host = SimpleNamespace(run=lambda *_, **__: SimpleNamespace(stdout=answer))
    monkeypatch.setattr(after_up, "hosts", lambda _: {"db-1": fake_host})
    assert after_up.missing(Mock(now=now, outputs=outputs)) == missing


INCOMPLETE = up.IncompleteError("dev", {"update": 1}, ["a database is missing"])


def test_a_rotation_runs_to_its_end_before_it_reports() -> None:
    results = []
    with pytest.raises(up.IncompleteError), up.incomplete_last(Mock(side_effect=INCOMPLETE)) as deploy:
        results += [deploy("dev"), deploy("dev")]
    assert results == [{"update": 1}] * 2


def test_a_rotation_does_not_report_what_its_last_run_completed() -> None:
    with up.incomplete_last(Mock(side_effect=[INCOMPLETE, INCOMPLETE.changes])) as deploy:
        assert [deploy("dev"), deploy("dev")] == [{"update": 1}] * 2


@pytest.mark.parametrize(("outputs", "warns"), [({}, False), (ToolError("the backend timed out"), True)])
def test_only_an_empty_stack_is_skipped_silently(monkeypatch, outputs, warns) -> None:
    monkeypatch.setattr(DeployedStack, "all_outputs", Mock(side_effect=[outputs]))
    assert bool(drift.plan_repairs(DeployedStack("dev")).unchecked) is warns


@pytest.mark.parametrize("verb", ["up", "refresh"])
def test_pulumi_does_not_run_against_another_swarm(monkeypatch, tmp_path, verb) -> None:
    with playing(monkeypatch, tmp_path, plans=[Plan(refusal="another swarm")]) as log:
        assert main([verb]) == 1
    assert verb not in log


@pytest.mark.parametrize("is_manager", [True, False])
def test_services_wait_until_the_first_server_is_a_manager(is_manager) -> None:
    declared = Declared(services={"a": 1}, definitions={"a": {}}, urns={"a": ["urn"]})
    diagnosis = Mock(swarm=Mock(services={}), surveys={"db-1": Mock(local=Mock(is_manager=is_manager))})
    plan = drift._plan_services(declared, diagnosis, "db-1", Mock())
    assert (len(plan.repairs), len(plan.faults)) == (is_manager, not is_manager)


def test_an_unreachable_server_is_named(monkeypatch) -> None:
    server = SimpleNamespace(name="db-3", target=Mock(), members={})
    monkeypatch.setattr(drift, "hosts", lambda _: {"db-3": server})
    monkeypatch.setattr(drift, "read_declared", lambda _: Declared())
    monkeypatch.setattr(drift, "connect", Mock(side_effect=SshError("timed out")))
    assert "server db-3: timed out" in drift.plan_repairs(Mock()).unchecked


@pytest.mark.parametrize(("failures", "status"), [(0, 0), (1, 0), (2, 5)])
def test_refresh_names_what_it_could_not_read(monkeypatch, tmp_path, capsys, failures, status) -> None:
    StatelessProvider().unseen("demo", {}, SshError("timed out"))
    with playing(monkeypatch, tmp_path, messages=[capsys.readouterr().err] * failures):
        assert main(["refresh"]) == status
    output = capsys.readouterr()
    assert ("demo could not be read: timed out" in output.err) == bool(status) != ("up to date" in output.out)


def test_a_reset_after_a_refresh_is_named_and_confirmed() -> None:
    assert losses({"steps": [RESET]}) == ["user app@%: its password is reset"]
    assert "its password is reset" in "".join(piped(*screen({"steps": [RESET]})))


@pytest.mark.parametrize(
    ("state", "change", "repairs"),
    [
        ("rollback_paused", {"Configs": [{"ConfigID": "old"}]}, 1),
        ("rollback_completed", {"Image": "old"}, 1),
        ("rollback_started", {"Env": []}, 1),
        ("rollback_completed", {}, 0),
        ("completed", {"Mounts": [{"Source": "a", "Target": "/a"}]}, 1),
        ("completed", {"Command": ["sleep"]}, 1),
        ("completed", {"Env": ["EMPTY=", "A=b=c"]}, 0),
        ("completed", {"Args": ["hidden in the state"]}, 0),
    ],
)
def test_a_change_by_hand_counts_while_it_differs_from_the_state(state, change, repairs) -> None:
    recorded = {"image": "i", "env": {"A": "b=c"}, "configs": [{"configId": "c"}], "secrets": []}
    container = {"Image": "i", "Env": ["A=b=c"], "Configs": [{"ConfigID": "c"}], **change}
    spec = {"Mode": {"Global": {}}, "TaskTemplate": {"ContainerSpec": container}}
    definition = {"taskSpec": {"containerSpec": recorded | {"args": ["[secret]"]}}}
    declared = Declared(services={"a": 0}, definitions={"a": definition}, urns={"a": ["urn"]})
    plan = plan_services(
        declared, {"a": {"Spec": spec, "UpdateStatus": {"State": state}}}, Mock(service_obstacle=lambda _: "")
    )
    assert len(plan.repairs) == repairs


@pytest.mark.parametrize(
    ("recorded", "detail"),
    [(["SELECT", "DROP"], ""), (["ALL"], "; it no longer has ALL on a.*"), (["SELECT"], None)],
)
def test_a_revocation_without_a_mark_is_named(recorded, detail) -> None:
    old, new = (
        {
            "custom": True,
            "inputs": {"user": "app", "host": "%", "grants": [{"on": "a.*", "privileges": privileges}]},
        }
        for privileges in (recorded, ["SELECT", "INSERT"])
    )
    found = losses({"steps": [RESET | {"oldState": old, "newState": new}]})
    assert found == [f"user app@%: its undeclared privileges are revoked{detail}"] * (detail is not None)


def test_a_refused_run_names_the_repairs_that_came_first(monkeypatch, tmp_path, capsys) -> None:
    with playing(monkeypatch, tmp_path, plans=[plan_of()], failing="up"):
        assert main(["up", "--yes"]) == 1
    assert "ran before the deployment stopped: a port is lost" in capsys.readouterr().out


@pytest.mark.parametrize("grants", ["[secret]", [{"on": "[secret]", "privileges": ["SELECT"]}]])
def test_hidden_grants_do_not_break_the_preview(grants) -> None:
    new = {"custom": True, "inputs": {"user": "app", "host": "%", "grants": grants}}
    assert losses({"steps": [RESET | {"newState": new}]}) == ["user app@%: its password is reset"]
