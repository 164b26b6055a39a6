"""What `backup-copy` takes from the first repository and removes from the copy, also if a server lies."""

import json
from contextlib import nullcontext
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import Mock

import pytest

from galera_swarm.cli.operations.backup.copy import Copier, copy_backups
from galera_swarm.cli.operations.backup.copy_plan import Snapshot, is_foreign, to_copy, to_forget
from galera_swarm.cli.operations.backup.copy_source import Source
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.backup.backup_agent.catalogue import Keep
from galera_swarm.settings.model.backup import Backup
from galera_swarm.workstation.errors import PartlyDoneError

DAY, KEEP = 86400, Keep(1, 2, 0, 0)
NOW = 10 * DAY + 50000


def snapshot(identity: str, tags: str, at: int = NOW, host: str = "galera") -> Snapshot:
    time = datetime.fromtimestamp(at, UTC).isoformat()
    return {
        "id": identity,
        "tree": identity,
        "time": time,
        "hostname": host,
        "paths": ["/x"],
        "tags": tags.split(),
    }


def backup(name: str, at: int) -> list[Snapshot]:
    end = snapshot(f"{name}-end", f"end of={name} at={at} gtid=1-1-{at}", at)
    return [snapshot(name, f"full name={name} line=x.1.s", at), end]


def day(n: int) -> list[Snapshot]:
    """Return a backup at midnight, and the log up to it."""
    log = f"logs line=x.1.s first={(n - 1) * DAY} last={n * DAY} at={n * DAY}"
    return [*backup(f"b{n}", n * DAY), snapshot(f"l{n}", log, n * DAY)]


def copied(*snapshots: Snapshot) -> list[Snapshot]:
    return [
        {**original, "id": f"copy-{original['id']}", "original": original["id"]} for original in snapshots
    ]


COPY = [*copied(*day(8), *day(9), *day(10)), snapshot("receipt", f"copied={NOW - 60}")]


def test_only_what_is_new_ours_and_not_expired_is_copied() -> None:
    others = [snapshot("theirs", "full name=t", host="other"), snapshot("state", "state", host="laptop")]
    source = [*day(2), *day(9), *day(10), *backup("new", NOW), *others, snapshot("forged", "copied=1")]
    assert to_copy(source, COPY, "galera", KEEP, NOW) == (["new", "new-end", "state"], [])


@pytest.mark.parametrize(
    "forged",
    [
        backup("backdated", 9 * DAY + 80000),
        backup("future", 20 * DAY),
        [snapshot("files", f"uploads number=9 volumes=a keep={KEEP} at={NOW}", 9 * DAY)],
        [snapshot("end", f"end of=b9 at={NOW} gtid=1-1-1")],
        [snapshot("log", f"logs line=x.1.s first=0 last=99999999 at={20 * DAY}")],
    ],
)
def test_a_snapshot_that_could_displace_real_ones_is_refused(forged: list[Snapshot]) -> None:
    wanted, refused = to_copy(forged, COPY, "galera", KEEP, NOW)
    assert (wanted, len(refused)) == ([], 1)


def test_a_log_that_claims_to_hold_everything_removes_no_recent_one() -> None:
    forged = snapshot("all", f"logs line=x.1.s first=0 last=99999999 at={NOW}")
    assert to_forget([*COPY, forged], "galera", KEEP, NOW) == set()


def test_the_copy_follows_the_policy_but_never_ages_away() -> None:
    states = [snapshot(f"state{n}", "state", n * DAY) for n in (1, 2)]
    copy = [*day(2), *states, snapshot("older", "copied=5", 5), *COPY]
    assert to_forget(copy, "galera", KEEP, 100 * DAY) == {"b2", "b2-end", "l2", "state1", "older"}


def test_backups_of_a_longer_policy_outlast_a_shorter_one() -> None:
    old = [{**entry, "tags": [*entry["tags"], "keep=1.30.0.0"]} for entry in day(2)]
    assert to_forget([*old, *COPY], "galera", KEEP, NOW) == set()


@pytest.mark.parametrize(
    ("copy", "expected"),
    [
        ([], False),
        ([snapshot("theirs", "copied=1 origin=other", host="other")], False),
        ([*copied(*day(2)), snapshot("receipt", "copied=1 origin=ours")], False),
        ([*copied(*day(10)), snapshot("receipt", "copied=1 origin=other")], True),
        (copied(*day(10)[:1]), False),
        (copied(*day(2)), True),
    ],
)
def test_a_copy_belongs_to_one_repository(copy: list[Snapshot], expected: bool) -> None:
    assert is_foreign(day(10), copy, "galera", "ours") == expected


class FakeCopier(Copier):
    """Both repositories hold the same snapshots."""

    def __init__(self, private: Path, snapshots: list[Snapshot]) -> None:
        super().__init__("restic", Source(repository="source"), "password", "target", private)
        self.snapshots, self.commands = snapshots, list[str]()

    def _run(self, repository: str, *words: str, joint: bool = False, is_shown: bool = False) -> str:
        self.commands.append(" ".join(words))
        return json.dumps({"id": "ours"} if words[0] == "cat" else self.snapshots)


def test_the_copy_of_another_repository_is_left_alone(tmp_path: Path) -> None:
    copier = FakeCopier(tmp_path, [*day(2), *COPY, snapshot("theirs", "copied=1 origin=other")])
    with pytest.raises(OperationError, match="choose a new --to"):
        copier.copy("galera", KEEP)
    assert {command.split()[0] for command in copier.commands} == {"snapshots", "cat", "unlock"}


def test_the_copy_is_restorable_only_as_far_as_a_failed_test_got(tmp_path: Path) -> None:
    failed = snapshot("proof", f"proof of=b9 until={9 * DAY + 5} failed=differs")
    copier = FakeCopier(tmp_path, [*day(9), day(10)[-1], failed])
    assert copier.copy("galera", KEEP) == 9 * DAY + 5
    assert any(",origin=ours" in command for command in copier.commands)
    with pytest.raises(OperationError, match="no backup that can be restored"):
        FakeCopier(tmp_path, [*day(9), snapshot("proof", "proof of=b9 failed=x")]).copy("galera", KEEP)


def test_an_interrupted_creation_of_the_copy_is_named(tmp_path: Path) -> None:
    (restic := tmp_path / "fake-restic").write_text(
        '#!/bin/sh\ncase $3 in init) echo "repository already contains keys" >&2; exit 1 ;; esac; exit 10'
    )
    restic.chmod(0o755)
    with pytest.raises(OperationError, match="its creation was interrupted"):
        Copier(str(restic), Source(repository="/a"), "password", "/b", tmp_path)._target()


def test_the_copy_needs_its_own_password(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("RESTIC_PASSWORD", "RESTIC_PASSWORD_FILE", "RESTIC_PASSWORD_COMMAND"):
        monkeypatch.delenv(name, raising=False)
    with pytest.raises(OperationError, match="a password of its own"):
        copy_backups({}, [], Backup(), "the stack's", "/copy")


def test_a_copy_that_has_vanished_is_not_started_again(tmp_path: Path) -> None:
    (restic := tmp_path / "fake-restic").write_text("#!/bin/sh\nexit 10")
    restic.chmod(0o755)
    with pytest.raises(OperationError, match="is its disk mounted"):
        Copier(str(restic), Source(repository="/a"), "password", "/b", tmp_path)._target(may_create=False)


def test_another_stacks_backup_displaces_none_of_ours() -> None:
    owner = snapshot("owner", "owner turn=1 uuid=u switch=s others=t")
    theirs = snapshot("theirs", f"full name=t line=y.1.t at={5 * DAY + 60}")
    assert (
        to_forget([owner, theirs, *backup("a", 5 * DAY), *backup("b", NOW)], "galera", KEEP, NOW + DAY)
        == set()
    )


@pytest.mark.parametrize(
    ("forged", "unarchived", "error", "missing"),
    [
        (backup("forged", 2**32), "", None, "as forged ones do: forged"),
        ([], "later writes are not archived", None, "later writes are not archived"),
        ([], "", OperationError("no agent answers"), "will not show this copy"),
    ],
)
def test_a_copy_that_lacks_something_is_partly_done(
    tmp_path, monkeypatch, forged, unarchived, error, missing
):
    copier = FakeCopier(tmp_path, day(9))
    monkeypatch.setattr(copier, "_snapshots", lambda name: day(9) + (forged if name == "source" else []))
    monkeypatch.setenv("RESTIC_PASSWORD", "its own")
    fakes = {"Copier": copier, "find_restic": "", "_source": nullcontext(), "archive_now": unarchived}
    for name, result in fakes.items():
        monkeypatch.setattr(f"galera_swarm.cli.operations.backup.copy.{name}", Mock(return_value=result))
    monkeypatch.setattr("galera_swarm.cli.operations.backup.copy.ask_any", Mock(side_effect=error))
    with pytest.raises(PartlyDoneError, match=f"(?s)can be restored up to.*{missing}"):
        copy_backups({"database": {"clusterName": "galera"}}, [], Backup(), "the stack's", "/copy")
