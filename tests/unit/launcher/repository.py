"""A small fake repository, for which tests write their own versions."""

import subprocess
from pathlib import Path

import pytest

FILES = {
    ".gitignore": "# local\n.secrets/\n__pycache__/\nbench/results/\n",
    "Makefile": "up:\n",
    "Pulumi.dev.yaml": "config: {}\n",
    "Pulumi.prod.yaml.example": "config: {}\n",
    "Pulumi.yaml": "name: galera-swarm\ntemplate:\n  description: a database\n\n  quickstart: up\nmain: .\n",
    "__main__.py": "deploy()\n",
    "components/old.py": "old = 1\n",
    "components/stack.py": "one = 1\n",
    "docs/galera.md": "# Galera\n",
    "galera_swarm/__init__.py": "",
    "requirements.txt": "# ours\npulumi==3.256.0\n",
    "tests/test_it.py": "",
    "tools/checkout.py": "",
    "tools/cli": "import os, sys\nprint(os.getcwd(), *sys.argv[1:], sep='|')\n",
    "tools/run": "#!/bin/sh\n",
}


def put(root: Path, files: dict[str, str | None]) -> None:
    """Write files; None deletes one."""
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        if text is None:
            (root / path).unlink()
        else:
            (root / path).write_text(text)
            (root / path).chmod(0o755 if text.startswith("#!") else 0o644)


def clone(root: Path, files: dict[str, str | None] | None = None) -> Path:
    """Return a clone in which all files are tracked."""
    put(root, {**FILES, **(files or {})})
    for words in (["init", "-q"], ["add", "--all", "--force"]):
        subprocess.run(["git", *words], cwd=root, check=True)
    return root


def tree(root: Path) -> dict[str, bytes]:
    """Return all files below a directory, by their relative paths."""
    return {str(file.relative_to(root)): file.read_bytes() for file in root.rglob("*") if file.is_file()}


def released(commit: str, place: Path) -> Path:
    """Return the repository's files at a commit. Skips the test in a clone without that history."""
    archive = subprocess.run(["git", "archive", commit], cwd=Path(__file__).parents[3], capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"this clone does not have commit {commit}")
    place.mkdir()
    subprocess.run(["tar", "-x"], cwd=place, input=archive.stdout, check=True)
    return place
