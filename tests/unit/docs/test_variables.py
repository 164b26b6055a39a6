"""The tables of environment variables in the manual name each that the code reads, and no other."""

import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PAGE = "".join((ROOT / "docs" / part / "environment.md").read_text() for part in ("reference", "internals"))
#: It shows the swarm that a file in a volume has changed; nobody reads it.
SET_ONLY = {"GALERA_SWARM_SETTINGS"}


def sources() -> Iterator[Path]:
    for directory in ROOT.iterdir():
        if directory.is_dir() and not directory.name.startswith("."):
            yield from directory.rglob("*.py")


def test_every_variable_has_its_line() -> None:
    read = {name for file in sources() for name in re.findall(r'"(GALERA_SWARM_[A-Z_]+)"', file.read_text())}
    documented = re.findall(r"^\| `(GALERA_SWARM_[A-Z_]+)` \|", PAGE, re.MULTILINE)
    assert sorted(documented) == sorted(read - SET_ONLY)
