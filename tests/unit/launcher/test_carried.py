"""Tests what gets into a wheel and into a project: what the repository holds, and no more."""

from pathlib import Path

import pytest

from galera_swarm.launcher import carried
from galera_swarm.launcher.errors import CommandError
from tests.unit.launcher.repository import FILES, clone, put

ROOT = Path(__file__).resolve().parents[3]
#: What a checkout has after some work in it.
LOCAL: dict[str, str | None] = {
    ".secrets/dev-backend-passphrase": "hush",
    ".pulumi-state/.pulumi/stacks/galera-swarm/dev.json": "{}",
    "Pulumi.prod.yaml": "apiKey: hush",
    "components/notes.txt": "hush",
    "components/__pycache__/stack.cpython-311.pyc": "",
    "galera_swarm/services/id_rsa": "hush",
    ".env": "hush",
}
OF_A_PROJECT = sorted(set(FILES) - {"tests/test_it.py"})

#: The top-level entries that only the repository has.
LEFT_THERE = frozenset(
    {
        ".ci",
        ".github",
        ".shellcheckrc",
        "bench",
        "hatch_build.py",
        "mkdocs.yml",
        "pyproject.toml",
        "requirements-dev.txt",
        "tests",
    }
)


def test_a_clone_contributes_only_tracked_files(tmp_path: Path) -> None:
    clone(tmp_path)
    put(tmp_path, {**LOCAL, "components/old.py": None})
    assert carried.project_files(tmp_path) == sorted({*OF_A_PROJECT} - {"components/old.py"})
    assert carried.own_files(tmp_path) == sorted({*FILES} - {"components/old.py"})


def test_a_password_in_a_stacks_configuration_stays_in_the_clone(tmp_path: Path) -> None:
    clone(tmp_path)
    put(tmp_path, {"Pulumi.dev.yaml": "config: {password: hush}\n", "docs/galera.md": "# Mine\n"})
    assert carried.content(tmp_path, "Pulumi.dev.yaml", "db") == FILES["Pulumi.dev.yaml"].encode()
    assert carried.content(tmp_path, "docs/galera.md", "db") == b"# Mine\n"


def test_an_archive_gives_all_but_what_is_ignored(tmp_path: Path) -> None:
    put(
        tmp_path, {**FILES, ".secrets/key": "hush", "components/__pycache__/a.pyc": "", "bench/results/a": ""}
    )
    assert carried.project_files(tmp_path) == OF_A_PROJECT
    assert "bench/results/a" not in carried.own_files(tmp_path)


def test_an_installed_package_gives_the_same_project_as_its_checkout(tmp_path: Path) -> None:
    checkout = clone(tmp_path / "checkout")
    put(tmp_path / "site", {carried.place_in_a_wheel(path): FILES[path] for path in OF_A_PROJECT})
    put(tmp_path / "site", {"components/__pycache__/stack.pyc": "", "pulumi/__init__.py": ""})
    assert carried.program(tmp_path / "site/galera_swarm/project", "db") == carried.program(checkout, "db")


def test_missing_git_is_reported_with_a_remedy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clone(tmp_path)
    monkeypatch.setenv("PATH", "")
    with pytest.raises(CommandError, match="apt-get install git"):
        carried.own_files(tmp_path)


def test_a_broken_clone_is_an_error_and_not_guessed_at(tmp_path: Path) -> None:
    clone(tmp_path)
    (tmp_path / ".git" / "HEAD").unlink()
    with pytest.raises(CommandError, match="git cannot tell"):
        carried.own_files(tmp_path)


def test_each_top_level_entry_is_either_carried_or_left_out() -> None:
    top = {path.split("/")[0] for path in carried.own_files(ROOT)}
    assert top == carried.CARRIED | LEFT_THERE, "add the new entry to one of them"


def test_a_project_has_its_own_name_and_is_no_template(tmp_path: Path) -> None:
    put(tmp_path, dict(FILES))
    text = carried.content(tmp_path, "Pulumi.yaml", "shop").decode()
    assert text == "name: shop\nmain: .\n"
    assert carried.content(tmp_path, "Makefile", "shop").decode() == FILES["Makefile"]
    put(tmp_path, {"Pulumi.yaml": text})
    assert carried.name_of(tmp_path) == "shop"


@pytest.mark.parametrize("line", ["name: shop", "name:  'shop'", 'name: "shop" # ours', "name: shop  # db\r"])
def test_a_name_is_found_as_people_write_it(tmp_path: Path, line: str) -> None:
    (tmp_path / "Pulumi.yaml").write_text(f"# our project\n{line}\nmain: .\n")
    assert carried.name_of(tmp_path) == "shop"
