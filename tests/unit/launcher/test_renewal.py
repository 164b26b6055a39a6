"""An update replaces what was left alone, keeps what was changed, and can be interrupted anywhere."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.launcher import record, renewal
from galera_swarm.launcher.record import Record
from galera_swarm.launcher.renewal import BESIDE, Fate, fate
from tests.unit.launcher.repository import FILES, put

KNOWN = frozenset({"old"})


@pytest.mark.parametrize(
    ("path", "known", "mine", "theirs", "expected"),
    [
        ("components/a.py", frozenset(), None, "new", Fate.ADDED),
        ("components/a.py", KNOWN, "old", "old", Fate.SAME),
        ("components/a.py", KNOWN, "old", "new", Fate.REPLACED),
        ("components/a.py", KNOWN, "new", "new", Fate.SAME),
        ("components/a.py", KNOWN, "mine", "old", Fate.YOURS),
        ("components/a.py", KNOWN, "mine", "new", Fate.BOTH),
        ("components/a.py", frozenset(), "mine", "new", Fate.BOTH),
        ("components/a.py", KNOWN, None, "old", Fate.ADDED),
        ("components/a.py", KNOWN, "old", None, Fate.REMOVED),
        ("components/a.py", KNOWN, "mine", None, Fate.ORPHAN),
        ("components/a.py", KNOWN, record.FOREIGN, "new", Fate.BOTH),
        ("docs/a.md", KNOWN, None, "new", Fate.DELETED),
        ("Pulumi.dev.yaml", KNOWN, None, "old", Fate.DELETED),
        ("docs/a.md", frozenset(), None, "new", Fate.ADDED),
    ],
)
def test_the_fate_of_a_file(
    path: str, known: frozenset[str], mine: str | None, theirs: str | None, expected: Fate
) -> None:
    assert fate(path, known, mine, theirs) is expected


class Project:
    """A project, and the versions that it is brought to."""

    def __init__(self, root: Path) -> None:
        self.root, self.source = root / "my project", root / "source"
        self.root.mkdir()
        put(self.source, dict(FILES))
        self.bring("1.0.0")

    def bring(self, version: str, files: dict[str, str | None] | None = None) -> renewal.Renewal:
        put(self.source, files or {})
        before = record.read(self.root) or Record()
        plan = renewal.renewal(self.root, before, self.source, version, "shop")
        plan.apply(before)
        return plan

    def text(self, path: str) -> str:
        return (self.root / path).read_text()


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


def test_a_new_project_has_all_files_with_their_modes(project: Project) -> None:
    assert {str(file.relative_to(project.root)) for file in project.root.rglob("*") if file.is_file()} == {
        *FILES,
        ".galera-swarm/record.json",
    } - {"tests/test_it.py"}
    assert (project.root / "tools" / "run").stat().st_mode & 0o111
    assert project.text("Pulumi.yaml").startswith("name: shop\n")


def test_an_update_follows_the_version_and_keeps_what_was_changed(project: Project) -> None:
    put(
        project.root,
        {"__main__.py": "mine()\n", "Pulumi.dev.yaml": "config: {a: 1}\n", "docs/galera.md": None},
    )
    changes: dict[str, str | None] = {
        "__main__.py": "deploy(better=True)\n",
        "components/stack.py": "two = 2\n",
        "components/old.py": None,
        "galera_swarm/services/new": "#!/bin/sh\n",
    }
    plan = project.bring("2.0.0", changes)
    assert (project.text("__main__.py"), project.text("Pulumi.dev.yaml")) == ("mine()\n", "config: {a: 1}\n")
    assert project.text(f"{BESIDE}/__main__.py") == "deploy(better=True)\n"
    assert project.text("components/stack.py") == "two = 2\n"
    assert not (project.root / "components" / "old.py").exists()
    assert not (project.root / "docs" / "galera.md").exists()
    assert (project.root / "galera_swarm" / "services" / "new").stat().st_mode & 0o111
    assert plan.paths(Fate.BOTH) == ["__main__.py"]
    assert record.read(project.root) == Record(
        "2.0.0", "", {p: frozenset({d}) for p, d in plan.digests.items()}
    )
    again = project.bring("2.0.0")
    assert again.paths(Fate.YOURS) == ["Pulumi.dev.yaml", "__main__.py"], "a conflict is reported only once"
    assert again.unmerged() == ["__main__.py"], "but it stays there until it is deleted"
    put(project.root, {f"{BESIDE}/__main__.py": None})
    assert project.bring("2.0.0").unmerged() == []


def test_a_directory_with_only_compiled_modules_is_removed(project: Project) -> None:
    put(project.source, {"components/redis/stack.py": "a = 1\n"})
    project.bring("1.1.0")
    put(project.root, {"components/redis/__pycache__/stack.pyc": "", "components/mine/a.py": "mine"})
    project.bring("2.0.0", {"components/redis/stack.py": None})
    assert sorted(path.name for path in (project.root / "components").iterdir()) == [
        "mine",
        "old.py",
        "stack.py",
    ]


def test_line_ends_are_no_change_of_the_users(project: Project) -> None:
    (project.root / "components" / "stack.py").write_bytes(b"one = 1\r\n")
    assert project.bring("2.0.0", {"components/stack.py": "two = 2\n"}).paths(Fate.BOTH) == []
    assert project.text("components/stack.py") == "two = 2\n"


def test_nothing_is_written_through_a_link_out_of_the_project(project: Project, tmp_path: Path) -> None:
    outside = tmp_path / "outside"
    (project.root / "components").rename(outside)
    (project.root / "components").symlink_to(outside)
    project.bring("2.0.0", {"components/stack.py": "two = 2\n", "components/old.py": None})
    assert (outside / "stack.py").read_text() == "one = 1\n"
    assert (outside / "old.py").exists()


class StoppedError(Exception):
    """The process was killed."""


@pytest.mark.parametrize("writes", range(1, 7))
def test_an_interrupted_update_is_finished_by_the_next_even_of_a_later_version(
    project: Project, monkeypatch: pytest.MonkeyPatch, writes: int
) -> None:
    put(project.root, {"__main__.py": "mine()\n"})
    real, left = renewal.replace, iter(range(writes))

    def dying(file: Path, content: bytes, *, executable: bool) -> None:
        if next(left, None) is None:
            raise StoppedError
        real(file, content, executable=executable)

    changes: dict[str, str | None] = {
        **{f"components/{name}.py": f"{name} = 2\n" for name in "abcd"},
        "components/stack.py": "two = 2\n",
        "docs/new.md": "# New\n",
        "__main__.py": "deploy(better=True)\n",
    }
    monkeypatch.setattr(renewal, "replace", dying)
    with pytest.raises(StoppedError):
        project.bring("2.0.0", changes)
    stopped = record.read(project.root)
    assert stopped is not None
    assert (stopped.version, stopped.under_way) == ("1.0.0", "2.0.0")
    monkeypatch.setattr(renewal, "replace", real)
    plan = project.bring("3.0.0", {path: f"{text}three = 3\n" for path, text in changes.items()})
    assert plan.paths(Fate.BOTH) == ["__main__.py"]
    assert project.text("__main__.py") == "mine()\n"
    assert {path: project.text(path) for path in changes if path != "__main__.py"} == {
        path: f"{text}three = 3\n" for path, text in changes.items() if path != "__main__.py"
    }


TEXTS = st.sampled_from(["a", "b", "c"])
TREES = st.dictionaries(st.sampled_from([f"components/{name}" for name in "pqrs"]), TEXTS)


@given(first=TREES, changed=TREES, deleted=st.sets(st.sampled_from("pqrs")), second=TREES)
def test_nothing_that_the_user_wrote_is_ever_lost(
    tmp_path_factory: pytest.TempPathFactory,
    first: dict[str, str],
    changed: dict[str, str],
    deleted: set[str],
    second: dict[str, str],
) -> None:
    project = Project(tmp_path_factory.mktemp("lost"))
    project.bring("2.0.0", dict(first))
    put(project.root, dict(changed))
    for name in deleted:
        (project.root / "components" / name).unlink(missing_ok=True)
    mine = {
        path: text for path, text in changed.items() if path[-1] not in deleted and first.get(path) != text
    }
    project.bring("3.0.0", {**dict.fromkeys(set(first) - set(second)), **second})
    for path, text in mine.items():
        assert project.text(path) == text
    for path, text in second.items():
        kept = project.root / path if path not in mine or mine[path] == text else project.root / BESIDE / path
        assert first.get(path) == text or kept.read_text() == text
