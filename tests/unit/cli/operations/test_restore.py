"""The order of a restore's requests to the agents and the swarm, and above all when nothing is touched."""

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from typing import Any

import pytest

from galera_swarm.cli.operations.backup import archiving
from galera_swarm.cli.operations.backup import restore as module
from galera_swarm.cli.operations.backup.agents import Agent
from galera_swarm.cli.operations.backup.restore import restore
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.errors import PartlyDoneError
from providers.ssh import Completed, Target, UnreachableError
from tests.unit.cli.operations.fake_agents import PLANNED, FakeSession

UUID = "5f0c3ad2-c6f2-11f0-9d6e-0242ac110002"
OUTPUTS: dict[str, Any] = {
    "database": {"clusterName": "galera", "clusterUuid": UUID},
    "swarm": {"managers": ["db-2"], "workers": ["db-1", "db-3"]},
}


class World:
    """Three agents; `done` logs the requests to them and to the swarm."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.done: list[str] = []
        self.states = dict.fromkeys(("galera-1", "galera-2", "galera-3"), "from=\nswapped=\nreached=1-1-90\n")
        self.answers = {
            "plan": PLANNED,
            "turn": "galera-3",
            "archiver": "",
            "archive": "",
            "unreplicated": "[]",
        }
        self.broken = ""
        self.now = 1798000600
        """The servers' clock; by default, the end of the archive."""
        self.events: list[str] = []
        """The planned-work events, and when members are stopped or started."""
        self.agents = [
            Agent(
                member=f"galera-{n}",
                server=f"db-{n}",
                service=f"backup-{n}",
                target=Target(host="h", private_key="k"),
            )
            for n in (1, 2, 3)
        ]
        world = self

        class Swarm(FakeSession):
            def run(self, command: str, **_how: Any) -> Completed:
                raise AssertionError(command)

            def must(
                self, command: str, *, doing: str, stdin: str | None = None, timeout_seconds: float = 60.0
            ) -> str:
                if "scale" in command:
                    world.events.append("scaled")
                    world.done.append(command.removeprefix("docker service scale --detach "))
                return str(world.now) if command.startswith("date") else ""

        def ask(agent: Agent, question: str, *words: str) -> str:
            if world.broken == f"{question} {agent.member}":
                message = "gone"
                raise UnreachableError(message)
            if question == "state":
                return world.states[agent.member]
            if question in world.answers:
                return world.answers[question]
            world.done.append(" ".join([question, agent.member, *words]))
            return ""

        @contextmanager
        def fake_planned_work(_outputs: object, _command: str, *, stops_database: bool) -> Iterator[None]:
            world.events.append("begun" if stops_database else "begun, but NoPrimary would fire")
            yield
            world.events.append("succeeded")

        monkeypatch.setattr(module, "planned_work", fake_planned_work)
        monkeypatch.setattr(archiving, "_PAUSE_SECONDS", 0)
        monkeypatch.setattr(Agent, "session", Swarm(()))
        monkeypatch.setattr(Agent, "ask", ask)
        monkeypatch.setattr(
            Agent, "run", lambda agent, *words: world.done.append(" ".join([agent.member, *words]))
        )
        monkeypatch.setattr(module, "_await_synced", lambda *_: world.done.append("synced"))
        monkeypatch.setattr(module, "recreate_declared", lambda _: world.done.append("accounts"))

    def restore(self, *absent: str, means_it: bool = True, to: str = "", resumes: bool = False) -> None:
        restore(
            OUTPUTS,
            self.agents,
            "dev",
            to=to,
            backup="",
            confirm=lambda *_: means_it,
            absent=absent,
            resumes=resumes,
        )

    def interrupt(self, first: str, others: str) -> None:
        self.states = dict.fromkeys(self.states, f"from=\nswapped=other\nreached=\n{others}")
        self.states["galera-1"] = f"from=x\nswapped=first\nreached=1-1-90\nasked=-\n{first}"


SWAPS = [f"swap galera-1 first {UUID}", f"swap galera-2 other {UUID}", f"swap galera-3 other {UUID}"]
STOPPED, STARTED = (" ".join(f"galera-{n}={count}" for n in (1, 2, 3)) for count in (0, 1))
END = ["synced", "accounts", "settle galera-1", "settle galera-2", "settle galera-3"]


def test_data_is_ready_before_any_member_stops(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.restore()
    assert world.done == [f"galera-1 fetch {UUID} bbbb2222 -", STOPPED, *SWAPS, STARTED, *END]


@pytest.mark.parametrize(
    ("plan_now", "is_restored"),
    [
        (PLANNED.replace("bbbb2222", "aaaa1111"), True),
        (PLANNED.replace("bbbb2222", "aaaa1111").replace("1-1-", "1-1-1"), False),
        (PLANNED, False),
        ("fault no backup is as old as that", False),
    ],
    ids=["the same moment", "other data", "the same backup", "none"],
)
def test_an_earlier_backup_replaces_one_that_has_just_expired(
    monkeypatch: pytest.MonkeyPatch, plan_now: str, is_restored: bool
) -> None:
    world = World(monkeypatch)

    def fetch(_agent: Agent, *words: str) -> None:
        world.answers["plan"] = plan_now
        if "bbbb2222" in words:
            message = "there is no backup bbbb2222"
            raise OperationError(message)
        world.done.append(words[2])

    monkeypatch.setattr(Agent, "run", fetch)
    with nullcontext() if is_restored else pytest.raises(OperationError, match="there is no backup bbbb2222"):
        world.restore(to="2026-12-23 04:40:00")
    assert world.done == ["aaaa1111", STOPPED, *SWAPS, STARTED, *END] * is_restored


def test_alerts_are_silenced_while_the_members_are_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.restore()
    assert world.events == ["begun", "scaled", "scaled", "succeeded"]


def test_the_silence_ends_when_a_restore_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.broken = "swap galera-2"
    with pytest.raises(OperationError, match="run the command again"):
        world.restore()
    assert world.events == ["begun", "scaled"]


@pytest.mark.parametrize(("broken", "means_it"), [("state galera-3", True), ("", False)])
def test_nothing_is_touched(monkeypatch: pytest.MonkeyPatch, broken: str, means_it: bool) -> None:
    world = World(monkeypatch)
    world.broken = broken
    with pytest.raises(OperationError, match="nothing was"):
        world.restore(means_it=means_it)
    assert world.done == []


def test_a_restore_interrupted_in_the_swap_is_resumed(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.broken = "swap galera-2"
    with pytest.raises(OperationError, match="run the command again"):
        world.restore()
    world.broken, world.done = "", []
    world.interrupt("untouched=yes", "swapped=")
    world.restore(means_it=False)
    assert world.done == [STOPPED, *SWAPS, STARTED, *END]


def test_an_account_that_cannot_be_made_does_not_keep_the_restore_open(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """For example one with a grant on a table that did not exist yet: it would block every later restore."""
    world = World(monkeypatch)

    def recreate_declared(_: str) -> None:
        message = "shop is not as the stack has it"
        raise OperationError(message)

    monkeypatch.setattr(module, "recreate_declared", recreate_declared)
    with pytest.raises(OperationError, match="shop is not as the stack has it"):
        world.restore()
    assert world.done[-4:] == ["synced", *END[2:]]


def test_resuming_after_the_swap_stops_no_member_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """Clients have long since reconnected."""
    world = World(monkeypatch)
    world.interrupt("serves=yes", "serves=yes")
    world.states["galera-3"] = "from=\nswapped=\nserves=yes"  # it has a new volume by now
    world.restore(resumes=True)
    assert world.done == [STARTED, *END]


@pytest.mark.parametrize(
    ("first", "to"),
    [("serves=yes", ""), ("", ""), ("untouched=yes", "1-1-80")],
    ids=["in use", "crashed since", "another target"],
)
def test_an_interrupted_restore_does_not_take_the_place_of_the_next(
    monkeypatch: pytest.MonkeyPatch, first: str, to: str
) -> None:
    world = World(monkeypatch)
    world.interrupt(first, "")
    with pytest.raises(OperationError, match="nothing was changed"):
        world.restore(to=to, means_it=False)
    assert world.done == []
    world.restore(to=to)
    assert world.done == [
        *END[2:],
        f"galera-1 fetch {UUID} bbbb2222 {to or '-'}",
        STOPPED,
        *SWAPS,
        STARTED,
        *END,
    ]


def test_resuming_stops_no_serving_member_without_asking(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    with pytest.raises(OperationError, match="no restore was interrupted"):
        world.restore(resumes=True)
    world.interrupt("serves=yes", "swapped=")
    with pytest.raises(OperationError, match="nothing was changed"):
        world.restore(resumes=True, means_it=False)
    assert world.done == []


def test_space_is_checked_on_every_member_before_any_work(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.answers["plan"] = PLANNED.replace("until", f"space {1000 << 20} {2000 << 20}\nuntil")
    for member, free in {"galera-1": 1500, "galera-2": 2500, "galera-3": 900}.items():
        world.states[member] += f"free={free << 20}\n"
    with pytest.raises(OperationError, match="galera-3 has 900 MiB free, and needs 1100 MiB"):
        world.restore()
    assert world.done == []
    world.states["galera-3"] += f"free={1200 << 20}\n"
    world.restore()
    assert world.done[0].startswith("galera-2 fetch"), "only that member has space for the logs too"


def test_a_server_that_is_lost_during_the_outage_is_left_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its service is scaled up anyway, since a replacement server may run it later."""
    world = World(monkeypatch)
    world.interrupt("untouched=yes", "swapped=")
    world.broken = "state galera-3"
    with pytest.raises(OperationError, match="--absent galera-3"):
        world.restore()
    assert world.done == []
    world.restore("galera-3")
    assert world.done == ["galera-1=0 galera-2=0", *SWAPS[:2], STARTED, *END[:-1]]


def test_another_member_takes_the_data_if_the_first_is_lost_with_it(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(monkeypatch)
    world.states["galera-2"] = "from=\nswapped=other\nreached=\n"
    world.broken = "state galera-1"
    world.restore("galera-1")
    assert world.done == [
        *("settle galera-2", f"galera-2 fetch {UUID} bbbb2222 -", "galera-2=0 galera-3=0"),
        *(f"swap galera-2 first {UUID}", SWAPS[2], STARTED, "synced", "accounts"),
        *("settle galera-2", "settle galera-3"),
    ]


@pytest.mark.parametrize("absent", [("galera-4",), ("galera-1", "galera-2", "galera-3")])
def test_invalid_absent_members_are_refused(monkeypatch: pytest.MonkeyPatch, absent: tuple[str, ...]) -> None:
    world = World(monkeypatch)
    with pytest.raises(OperationError, match="--absent"):
        world.restore(*absent)
    assert world.done == []


def test_no_member_stops_unless_all_have_space_for_the_restored_data(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world = World(monkeypatch)
    world.states["galera-1"] += f"bytes={1000 << 20}\nfree=0\n"
    world.states["galera-3"] += f"bytes=\nfree={900 << 20}\n"
    with pytest.raises(OperationError, match="galera-3 has 900 MiB free, and needs 1100 MiB"):
        world.restore()
    assert STOPPED not in world.done


def test_the_confirmation_names_tables_that_are_in_no_backup(monkeypatch: pytest.MonkeyPatch) -> None:
    world, queries = World(monkeypatch), list[str]()
    world.answers["unreplicated"] = '[["shop", "visits", "MyISAM"]]'
    with pytest.raises(OperationError, match="nothing was changed"):
        restore(
            OUTPUTS, world.agents, "dev", to="", backup="", confirm=lambda text, _: bool(queries.append(text))
        )
    assert "shop.visits (MyISAM)" in queries[0]


def behind(monkeypatch: pytest.MonkeyPatch, *, serves: str, began: int) -> World:
    """Let the archive end ten minutes ago. `began` is when this cluster's backups began."""
    world = World(monkeypatch)
    world.now += 600
    world.states["galera-2"] += f"serves={serves}\n"
    world.answers["notebook"] = f"born\tgalera-1\t{began}"
    return world


@pytest.mark.parametrize(
    ("answers", "reason"),
    [({}, "did not finish in time"), ({"archive": "disk full"}, "disk full"), ({"turn": ""}, "no member is")],
)
def test_a_running_cluster_keeps_its_unarchived_writes_unless_a_target_gives_them_up(
    monkeypatch: pytest.MonkeyPatch, answers: dict[str, str], reason: str
) -> None:
    world = behind(monkeypatch, serves="yes", began=1)
    world.answers |= answers
    with pytest.raises(OperationError, match=f"{reason}.*--backup bbbb2222 --to 1-1-90"):
        world.restore()
    assert world.done == []
    world.restore(to="1-1-90")
    assert world.done[-len(END) :] == END


@pytest.mark.parametrize(("serves", "began"), [("", 1), ("yes", 1798000900)], ids=["down", "a new stack"])
def test_disaster_recovery_names_the_end_of_the_archive_before_and_after(
    monkeypatch: pytest.MonkeyPatch, serves: str, began: int
) -> None:
    world, loss = behind(monkeypatch, serves=serves, began=began), "any writes after 2026-12-23 04:36:40 UTC"
    with pytest.raises(PartlyDoneError, match=loss):
        restore(OUTPUTS, world.agents, "dev", to="", backup="", confirm=lambda text, _: loss in text)
    assert world.done[-len(END) :] == END


@pytest.mark.parametrize("days", [1, 365])
def test_an_archive_that_ends_in_the_future_is_not_taken_for_complete(
    monkeypatch: pytest.MonkeyPatch, days: int
) -> None:
    world = behind(monkeypatch, serves="yes", began=1)
    world.now -= days * 86400
    with pytest.raises(OperationError, match="may lack the newest writes"):
        world.restore()
    assert world.done == []
