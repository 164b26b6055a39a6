"""Thin projects: the pin, `update` and `convert`, on a small repository whose versions the tests write."""

import json
import shutil
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest

from galera_swarm.launcher import carried, packing, pin, projects, record, renewal, thin
from galera_swarm.launcher.errors import CommandError
from tests.unit.launcher.repository import FILES, put, tree

Changes = dict[str, str | None]


@pytest.fixture(autouse=True)
def installed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the program that the installed package carries."""
    put(tmp_path / "source", {**FILES, "tools/setup": "#!/bin/sh\n"})
    monkeypatch.setattr(carried, "source", lambda: tmp_path / "source")
    return tmp_path / "source"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    projects.new(tmp_path / "my db", None, "1.0.0")
    return tmp_path / "my db"


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    projects.new(tmp_path / "my copy", None, "1.0.0", copy=True)
    return tmp_path / "my copy"


def update(project: Path, version: str, *, dry_run: bool = False) -> None:
    projects.update(project, version, dry_run=dry_run, back=False)


def wheel_of(project: Path) -> Path:
    (wheel,) = (project / pin.DIRECTORY).glob("*.whl")
    assert pin.pinned(project) == wheel.name
    return wheel


def runs(project: Path) -> str:
    """Return a module of the wheel that the project's tools start."""
    wheel = project / pin.DIRECTORY / (pin.source(project) / pin.MARKER).read_text()
    return pin.contents(wheel)["components/stack.py"].content.decode()


def test_the_pin_is_a_path_and_never_a_name_that_an_index_could_answer(project: Path) -> None:
    lines = [line for line in pin.requirements(project).splitlines() if not line.startswith("#")]
    assert lines == [f"./.galera-swarm/{wheel_of(project).name}"]
    with zipfile.ZipFile(wheel_of(project)) as archive:
        (metadata,) = (archive.read(name) for name in archive.namelist() if name.endswith("/METADATA"))
    assert [line for line in metadata.splitlines() if b"-Dist" in line] == [b"Requires-Dist: pulumi==3.256.0"]


def test_a_newer_package_changes_nothing_until_update(project: Path, installed: Path) -> None:
    assert runs(project) == "one = 1\n"
    put(installed, {"components/stack.py": "two = 2\n", "docs/galera.md": None})
    assert (pin.source(project) / "docs" / "galera.md").exists()
    assert runs(project) == "one = 1\n"
    before = tree(project)
    update(project, "2.0.0", dry_run=True)
    assert tree(project) == before
    update(project, "2.0.0")
    assert runs(project) == "two = 2\n"
    assert not (pin.source(project) / "docs" / "galera.md").exists()
    assert pin.version_of(wheel_of(project).name) == "2.0.0"


def test_another_build_of_the_same_version_is_another_pin(project: Path, installed: Path) -> None:
    before = tree(project)
    update(project, "1.0.0")
    assert tree(project) == before
    first = wheel_of(project)
    put(installed, {"components/stack.py": "two = 2\n"})
    update(project, "1.0.0")
    assert wheel_of(project) != first


def test_update_keeps_the_users_files_and_packages(project: Path, installed: Path) -> None:
    put(project, {"__main__.py": "mine()\n"})
    mine = f"\ufeffrequests==2.0\r\n./.galera-swarm/{wheel_of(project).name}  # ours\r\nboto3\r\n"
    (project / "requirements.txt").write_bytes(mine.encode("utf-16-le"))
    with pytest.raises(CommandError, match=r"requirements\.txt is not in UTF-8"):
        update(project, "2.0.0")
    (project / "requirements.txt").write_bytes(mine.encode())
    new = ("__main__.py", "Pulumi.dev.yaml", "Pulumi.prod.yaml.example")
    put(installed, dict.fromkeys(new, "new\n"))
    update(project, "2.0.0")
    assert [(project / path).read_text() for path in new] == ["mine()\n", "config: {}\n", "new\n"]
    assert (project / renewal.BESIDE / "__main__.py").read_text() == "new\n"
    expected = f"requests==2.0\r\n./.galera-swarm/{wheel_of(project).name}  # ours\r\nboto3\r\n"
    assert pin.requirements(project) == expected


def test_an_older_package_does_not_replace_a_newer_pin(project: Path) -> None:
    with pytest.raises(CommandError, match=r"newer than the installed 0\.9\.0"):
        update(project, "0.9.0")


def tamper(wheel: Path) -> None:
    with zipfile.ZipFile(wheel, "a") as archive:
        archive.writestr("components/more.py", "")


@pytest.mark.parametrize(
    ("harm", "problem"),
    [
        (Path.unlink, "has to be committed"),
        (lambda wheel: wheel.write_text("version https://git-lfs.github.com/spec/v1\n"), "is damaged"),
        (lambda wheel: wheel.write_bytes(wheel.read_bytes().replace(b"\n", b"\r\n")), "is damaged"),
        (tamper, "is damaged"),
        (lambda wheel: (wheel.parents[1] / "requirements.txt").write_text("galera-swarm\n"), "nor a pinned"),
    ],
    ids=["not committed", "an LFS pointer", "taken for text", "edited", "pinned by name"],
)
def test_a_broken_pin_is_refused_and_update_repairs_it(
    project: Path, harm: Callable[[Path], object], problem: str
) -> None:
    harm(wheel_of(project))
    with pytest.raises(CommandError, match=problem):
        pin.source(project)
    update(project, "1.0.0")
    assert runs(project) == "one = 1\n"


def test_two_pins_after_a_merge_are_refused(project: Path) -> None:
    put(project, {"requirements.txt": pin.requirements(project) * 2})
    assert runs(project) == "one = 1\n"
    put(project, {"requirements.txt": pin.requirements(project).replace("1.0.0", "2.0.0", 1)})
    with pytest.raises(CommandError, match="more than once"):
        pin.source(project)


def test_a_record_of_a_later_format_is_refused(project: Path) -> None:
    put(project, {".galera-swarm/record.json": json.dumps({"format": 3})})
    with pytest.raises(CommandError, match="too old to read"):
        update(project, "9.0.0")


def test_the_command_of_a_pinned_wheel_changes_no_project(project: Path, installed: Path) -> None:
    put(installed, {pin.MARKER: wheel_of(project).name})
    with pytest.raises(CommandError, match="only runs projects"):
        update(project, "2.0.0")


def test_convert_pins_the_projects_own_version_and_keeps_the_users_files(copy: Path, installed: Path) -> None:
    mine: Changes = {
        "__main__.py": "mine()\n",
        "Pulumi.prod.yaml": "password: hush\n",
        "Pulumi.yaml": "name: shop # hush\n",
        "README.md": "hush\n",
        "docs/galera.md": "hush\n",
        "docs/mine.md": "hush\n",
        "tools/mine.sh": "hush\n",
        "shop/redis.py": "hush\n",
        ".secrets/key": "hush\n",
    }
    put(copy, {**mine, "components/__pycache__/stack.pyc": ""})
    put(installed, {"components/stack.py": "two = 2\n"})
    before = tree(copy)
    projects.convert(copy, dry_run=True)
    assert tree(copy) == before
    projects.convert(copy, dry_run=False)
    assert {path: (copy / path).read_text() for path in mine} == mine
    assert (copy / "Pulumi.dev.yaml").read_text() == FILES["Pulumi.dev.yaml"]
    assert not (copy / "components").exists()
    assert runs(copy) == "one = 1\n"
    assert pin.version_of(wheel_of(copy).name) == "1.0.0"
    assert [path for path, file in pin.contents(wheel_of(copy)).items() if b"hush" in file.content] == []
    update(copy, "2.0.0")
    assert runs(copy) == "two = 2\n"
    assert (copy / "tools" / "setup").read_bytes() == (copy / "tools" / "run").read_bytes()


@pytest.mark.parametrize(
    ("changes", "listed"),
    [
        ({"components/stack.py": "mine\n"}, "changed  components/stack.py"),
        ({"components/old.py": None}, "deleted  components/old.py"),
        ({"components/redis/conf": "mine\n"}, "added    components/redis/conf"),
        ({"tools/mine.py": "mine\n"}, "added    tools/mine.py"),
        ({"Makefile": "mine:\n"}, "changed  Makefile"),
        ({"requirements.txt": "boto3\n"}, "changed  requirements.txt"),
    ],
)
def test_a_changed_program_is_not_converted(copy: Path, changes: Changes, listed: str) -> None:
    put(copy, changes)
    before = tree(copy)
    with pytest.raises(CommandError, match=listed):
        projects.convert(copy, dry_run=False)
    assert tree(copy) == before


class KilledError(Exception):
    """The process was killed."""


@pytest.mark.parametrize("steps", range(15))
def test_an_interrupted_conversion_is_finished_by_the_next(
    copy: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, steps: int
) -> None:
    whole = Path(shutil.copytree(copy, tmp_path / "whole"))
    projects.convert(whole, dry_run=False)
    left = iter(range(steps))

    def dying(real: Callable[..., object]) -> Callable[..., object]:
        def step(*arguments: object) -> object:
            if next(left, None) is None:
                raise KilledError
            return real(*arguments)

        return step

    with monkeypatch.context() as patch:
        for name in ("replace", "unlink"):
            patch.setattr(Path, name, dying(getattr(Path, name)))
        with pytest.raises(KilledError):
            projects.convert(copy, dry_run=False)
    known = record.read(copy)
    if known is not None and known.thin:
        for refused in (projects.refuse_if_interrupted, lambda project: update(project, "2.0.0")):
            with pytest.raises(CommandError, match="galera-swarm convert"):
                refused(copy)
    projects.convert(copy, dry_run=False)
    assert tree(copy) == tree(whole)


def test_a_failed_installation_is_reported(installed: Path, project: Path) -> None:
    put(installed, {"tools/setup": "raise SystemExit(1)\n"})
    put(project, {".tools/stamps/venv": ""})
    with pytest.raises(CommandError, match="galera-swarm setup"):
        update(project, "2.0.0")
    thin.install(project, "plugins")


@pytest.mark.parametrize(
    ("system", "user", "first"),
    [
        ("linux", 0, "galera-swarm up\n"),
        ("linux", 1000, "cp Pulumi.prod"),
        ("darwin", 0, "cp Pulumi.prod"),
    ],
)
def test_new_offers_the_sandbox_first_only_to_a_user_who_can_run_it(
    tmp_path, monkeypatch, capsys, system, user, first
):
    monkeypatch.setattr("sys.platform", system)
    monkeypatch.setattr("os.geteuid", lambda: user)
    projects.new(tmp_path / "db", None, "1.0.0")
    assert f"/db\n  {first}" in capsys.readouterr().out


def test_a_users_own_program_gets_later_versions_but_only_a_tested_pulumi() -> None:
    requirements = "-c constraints.txt\npulumi==3.260.0\npulumi-docker==5.2.0\n# why\npip==26.3\n"
    assert packing.version_ranges(requirements) == ["pulumi>=3.260.0,<3.273", "pulumi-docker>=5.2.0,<6"]
