"""Requests to the backup agents, and the parsing of their answers."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from galera_swarm.cli.operations.backup import declared as accounts
from galera_swarm.cli.operations.backup.agents import Agent
from galera_swarm.cli.operations.backup.declared import declared
from galera_swarm.cli.operations.backup.listing import (
    Unreplicated,
    document,
    not_backed_up,
    stored,
    table,
    troubles,
)
from galera_swarm.cli.operations.backup.target import read_plan, target
from galera_swarm.cli.operations.errors import OperationError
from providers.galera import GaleraError
from providers.ssh import Completed, Target, UnreachableError
from tests.unit.cli.operations.fake_agents import PLANNED, FakeSession, answer_with

LISTED = (
    "aaaa1111\t1797000000\tgalera-3\t0\t\t\t\n"
    "bbbb2222\t1798000000\tgalera-2\t5368709120\t1-1-72\t10.11.14-MariaDB\t1798000600\n"
)


def test_the_newest_backup_comes_first_with_its_restore_test() -> None:
    newest, oldest = stored(LISTED, "proof\tgalera-2\t1798000900\tbbbb2222 of then\nline\tx\t1\ty")
    assert (newest.id, newest.gtid, newest.size) == ("bbbb2222", "1-1-72", 5 << 30)
    assert newest.proven == datetime.fromtimestamp(1798000900, UTC)
    assert (newest.until - newest.at).seconds == 600
    assert (oldest.member, oldest.until, oldest.proven) == ("galera-3", oldest.at, None)


def test_the_list_names_what_prevents_restores_to_some_times() -> None:
    assert troubles("line\tx\t1\ty\napart\tgalera-3\t5\tthey differ") == ["they differ"]
    assert troubles("line\tx\t1\ty") == []


@pytest.mark.parametrize(
    ("to", "backup", "wanted"),
    [
        ("", "", "-"),
        ("", "aaaa", "backup"),
        ("2026-12-18 16:20:05", "", "@1797610805"),
        ("2026-12-18T17:20:05+01:00", "aaaa", "@1797610805"),
        (" 1-1-4711 ", "", "1-1-4711"),
    ],
)
def test_a_target_in_the_agents_notation(to: str, backup: str, wanted: str) -> None:
    assert target(to, backup) == wanted


@pytest.mark.parametrize("to", ["yesterday", "16:20", "1-1", "$(reboot)"])
def test_an_invalid_time_is_refused(to: str) -> None:
    with pytest.raises(OperationError, match="is not a valid time"):
        target(to, "")


def test_the_plan_describes_the_restore_point() -> None:
    assert read_plan(PLANNED, "-").text == "2026-12-23 04:36:40 UTC, the transaction 1-1-90"
    assert read_plan(PLANNED, "@1798000300").text == "2026-12-23 04:31:40 UTC"
    assert read_plan(PLANNED, "1-1-80").text == "the transaction 1-1-80"
    ended = PLANNED.replace("until", "ended 1798000900\nuntil")
    assert read_plan(ended, "1-1-80").text.endswith(
        "log that ended at 2026-12-23 04:41:40 UTC, before a new GTID timeline began"
    )
    counted = PLANNED.replace("until", "counted galera-3\nuntil")
    assert read_plan(counted, "1-1-80").text == (
        "the transaction 1-1-80 as numbered on galera-3: on other members this GTID is a different"
        " transaction"
    )
    assert read_plan(counted, "@1798000300").text == "2026-12-23 04:31:40 UTC"
    with pytest.raises(OperationError, match=r"^no backup is as old"):
        read_plan("fault no backup is as old as that", "@5")


def test_declared_objects_come_databases_first_with_secrets_unwrapped() -> None:
    hidden = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270", "plaintext": '"p"'}
    state = {
        "deployment": {
            "resources": [
                {
                    "type": "pulumi-python:dynamic/galera:DatabaseUser",
                    "outputs": {"user": "u", "password": hidden},
                },
                {
                    "type": "pulumi-python:dynamic/galera:Database",
                    "outputs": {"members": [{"privateKey": hidden}]},
                },
                {"type": "pulumi-python:dynamic/galera:RootAccount", "outputs": {}},
            ]
        }
    }
    assert list(declared(state["deployment"]["resources"])) == [
        ("Database", {"members": [{"privateKey": "p"}]}),
        ("DatabaseUser", {"user": "u", "password": "p"}),
    ]


def agent_with(monkeypatch: pytest.MonkeyPatch, *answers: Completed | Exception) -> Agent:
    monkeypatch.setattr(Agent, "session", FakeSession(answers))
    monkeypatch.setattr("providers.patience.time.sleep", lambda _: None)
    return Agent(
        member="galera-2", server="db-2", service="backup-2", target=Target(host="h", private_key="k")
    )


def test_a_job_is_followed_over_a_lost_session_to_its_end(monkeypatch: pytest.MonkeyPatch) -> None:
    lines: list[str] = []
    agent = agent_with(
        monkeypatch,
        answer_with(""),
        answer_with("running\ngalera-swarm: one\ntw"),
        UnreachableError("gone"),
        answer_with(
            "0\ntwo\n2026-12-22 13:47:50 0 [Warning] Could not increase number of max_open_files\n\n"
        ),
    )
    agent.run("take", on_line=lines.append)
    assert lines == ["galera-2: one", "galera-2: two"]


def test_a_failed_job_raises_its_last_output_line(monkeypatch: pytest.MonkeyPatch) -> None:
    agent = agent_with(monkeypatch, answer_with(""), answer_with("1\nthe volume is full\n"))
    with pytest.raises(OperationError, match="galera-2 failed: the volume is full"):
        agent.run("take", on_line=lambda _: None)


def test_one_failing_account_does_not_block_the_others(monkeypatch: pytest.MonkeyPatch) -> None:
    users = [
        {"type": "pulumi-python:dynamic/galera:DatabaseUser", "outputs": {"user": user}}
        for user in ("reports", "shop")
    ]
    made: list[str] = []

    def make(props: dict[str, Any]) -> None:
        if props["user"] == "reports":
            message = "no such table"
            raise GaleraError(message)
        made.append(props["user"])

    monkeypatch.setattr(accounts.DeployedStack, "resources", lambda *_, **__: users)
    monkeypatch.setattr(accounts, "_CREATORS", {"DatabaseUser": make})
    with pytest.raises(
        OperationError, match=r"reports \(no such table\); .*galera-swarm refresh --stack dev"
    ):
        accounts.recreate_declared("dev")
    assert made == ["shop"]


def test_names_reach_no_terminal_with_their_control_characters() -> None:
    name = "x\x1b[2J"
    (marked,) = stored(f"bbbb2222\t5\tgalera-3\t1\t1-1-72\t11.8.9\t6\t9\t6\t{name} differs")
    texts = [
        *troubles(f"unproven\tg3\t7\t{name}", [marked]),
        not_backed_up([Unreplicated("r", name, "Aria")]),
    ]
    assert [r"x\x1b[2J" in text for text in texts] == [True] * 3


@pytest.mark.parametrize(("flag", "tested"), [("1", "PARTLY"), ("0", "-")])
def test_a_window_whose_test_left_tables_out_is_marked(flag: str, tested: str) -> None:
    backups = stored(f"bbbb2222\t5\tgalera-3\t1\t1-1-72\t11.8.9\t9\t9\t9\t-\t{flag}")
    assert [row[-1] for row in table(backups).rows] == [tested]


def test_the_list_as_json() -> None:
    notes = (
        "proof\tg3\t1798000900\tbbbb2222 of then\nunproven\tg3\t1798000950\tit"
        " differs\ngap\tg3\t5\told\nfull\tg3\t9\t"
    )
    backups = stored("bbbb2222\t1798000000\tgalera-3\t2048\t1-1-72\t11.8.9\t1798000600", notes)
    assert json.loads(
        json.dumps(document(backups, [Unreplicated("shop", "visits", "Aria")], troubles(notes)))
    ) == {
        "format": 1,
        "backups": [
            {
                "id": "bbbb2222",
                "time": "2026-12-23T04:26:40+00:00",
                "restorableUntil": "2026-12-23T04:36:40+00:00",
                "archivedUntil": "2026-12-23T04:36:40+00:00",
                "provenUntil": None,
                "failure": None,
                "partlyCompared": False,
                "member": "galera-3",
                "bytes": 2048,
                "gtid": "1-1-72",
                "serverVersion": "11.8.9",
                "restoreTested": "2026-12-23T04:41:40+00:00",
            }
        ],
        "tablesNotBackedUp": [{"schema": "shop", "table": "visits", "engine": "Aria"}],
        "problems": ["the last restore test failed: it differs"],
    }
