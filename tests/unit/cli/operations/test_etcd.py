"""etcd snapshots and defragmentation: which members are used, in which order, and what may fail."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.etcd import cluster
from galera_swarm.cli.operations.etcd.cluster import Member, members_of
from galera_swarm.cli.operations.etcd.defrag import defragment
from galera_swarm.cli.operations.etcd.snapshot import snapshot
from providers.ssh import Session, UnreachableError
from tests.unit.cli.operations.fake_member import FakeMember, failing, server_of, where


def test_defragmentation_takes_the_leader_last_and_waits_for_all(
    members: list[Member], commands: list[tuple[str, str]]
) -> None:
    defragment(members)
    assert [commands[position][0] for position in where(commands, " defrag")] == [
        "etcd-2",
        "etcd-3",
        "etcd-1",
    ]
    first, second, _ = where(commands, " defrag")
    healthy = {
        commands[position][0] for position in where(commands, "endpoint health") if first < position < second
    }
    assert healthy == {"etcd-1", "etcd-2", "etcd-3"}
    (disarmed,) = where(commands, "alarm disarm")
    assert max(where(commands, " defrag")) < disarmed < max(where(commands, "endpoint health"))


@pytest.mark.parametrize("alarms", [("CORRUPT",), ("CORRUPT", "NOSPACE")])
def test_only_the_alarm_of_a_full_database_is_cleared(
    members: list[Member],
    commands: list[tuple[str, str]],
    monkeypatch: pytest.MonkeyPatch,
    alarms: tuple[str, ...],
) -> None:
    monkeypatch.setattr(cluster, "HEALTHY_SECONDS", 0.0)
    server_of(members[0]).alarms.clear()
    server_of(members[0]).alarms.update(alarms)
    with pytest.raises(OperationError, match="CORRUPT"):
        defragment(members)
    assert not where(commands, " defrag")
    assert not where(commands, "alarm disarm")


def test_without_an_alarm_none_is_cleared(
    members: list[Member], commands: list[tuple[str, str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cluster, "HEALTHY_SECONDS", 0.0)
    server_of(members[0]).alarms.clear()
    defragment(members)
    assert len(where(commands, " defrag")) == 3
    assert not where(commands, "alarm disarm")


def test_a_database_that_is_still_full_needs_a_larger_quota(members: list[Member]) -> None:
    server_of(members[0]).alarms_come_back = True
    with pytest.raises(OperationError, match=r"etcd\.quotaMb"):
        defragment(members)


@pytest.fixture
def target(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    def download(session: Session, remote: str, local: Path) -> None:
        local.write_text(f"{session.name} {remote}")

    monkeypatch.setattr("galera_swarm.cli.operations.etcd.snapshot.download", download)
    return tmp_path / "file"


@pytest.mark.parametrize(
    ("broken", "stale", "donor"),
    [
        ({}, False, 1),
        ({1: "snapshot save"}, False, 2),
        ({1: "snapshot status"}, False, 2),
        ({1: " get "}, False, 2),
        ({1: " get "}, True, 2),
        ({1: " get ", 2: "snapshot save"}, False, 3),
        ({1: " get ", 2: " get ", 3: " get "}, True, 3),
    ],
)
def test_a_snapshot_comes_from_the_first_member_with_a_quorum_that_gives_one(
    members: list[Member],
    commands: list[tuple[str, str]],
    target: Path,
    broken: dict[int, str],
    stale: bool,
    donor: int,
) -> None:
    for number, words in broken.items():
        failing(members[number - 1], words)
    snapshot(members, target, allow_stale=stale)
    assert target.read_text() == f"etcd-{donor} /volumes/etcd-data/snapshot.part"
    assert commands[-1] == (f"etcd-{donor}", "rm -f /volumes/etcd-data/snapshot.part*")


@pytest.mark.parametrize(
    ("words", "remedy"), [(" get ", "--stale"), ("snapshot save", "etcd-1: .*etcd-2: .*etcd-3")]
)
def test_no_snapshot_says_why(members: list[Member], target: Path, words: str, remedy: str) -> None:
    for member in members:
        failing(member, words)
    with pytest.raises(OperationError, match=f"no member can provide a snapshot: .*{remedy}"):
        snapshot(members, target)
    assert not target.exists()


def test_after_a_broken_session_the_next_member_is_tried(members: list[Member], target: Path) -> None:
    server_of(members[0]).breaks_off = True
    snapshot(members, target)
    assert target.read_text().startswith("etcd-2 ")


def outputs_with(monkeypatch: pytest.MonkeyPatch, silent: tuple[int, ...]) -> dict[str, object]:
    @contextmanager
    def connect(number: int, *, deadline_seconds: float) -> Iterator[FakeMember]:
        if number in silent:
            message = "no SSH session"
            raise UnreachableError(message)
        yield FakeMember(number, [])

    monkeypatch.setattr(cluster, "targets", lambda _: {f"db-{n}": n for n in (1, 2, 3)})
    monkeypatch.setattr(cluster, "connect", connect)
    return {"etcd": {"members": [{"name": f"etcd-{n}", "server": f"db-{n}"} for n in (1, 2, 3)]}}


@pytest.mark.parametrize(("silent", "skip", "met"), [((), False, [1, 2, 3]), ((2,), True, [1, 3])])
def test_a_snapshot_tolerates_an_unreachable_server(monkeypatch, capsys, silent, skip, met) -> None:
    with members_of(outputs_with(monkeypatch, silent), skip_silent=skip) as members:
        assert [member.name for member in members] == [f"etcd-{n}" for n in met]
    stderr = capsys.readouterr().err
    assert [number for number in (1, 2, 3) if f"etcd-{number} is skipped" in stderr] == list(silent)


@pytest.mark.parametrize(
    ("silent", "skip", "refusal"),
    [
        ((2,), False, "the server of etcd-2 does not answer, and nothing was touched"),
        ((1, 2, 3), True, "no server of an etcd member is reachable"),
    ],
)
def test_an_unreachable_server_that_is_needed_is_an_error(monkeypatch, silent, skip, refusal) -> None:
    outputs = outputs_with(monkeypatch, silent)
    with pytest.raises(OperationError, match=refusal), members_of(outputs, skip_silent=skip):
        pass


def test_a_stack_without_etcd_gets_a_hint_to_enable_it() -> None:
    with pytest.raises(OperationError, match=r"etcd\.enabled"), members_of({}):
        pass


def test_a_member_that_stays_unhealthy_is_named(
    members: list[Member], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cluster, "HEALTHY_SECONDS", 0.0)
    failing(members[2], "endpoint health")
    with pytest.raises(OperationError, match=r"not every member is healthy.*etcd-3"):
        cluster.await_healthy(members)
