"""The git history: when each commit was made, and what it changed."""

import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Commit:
    """One commit of the history. time: the committer's, in seconds. lines: added plus removed, by path."""

    time: int
    lines: Mapping[str, int]


def read(root: Path, revision: str = "HEAD") -> list[Commit]:
    """Return the first-parent history, oldest first. Raises CalledProcessError when git cannot read it."""
    options = ["--first-parent", "-m", "--reverse", "--numstat", "--no-renames", "--format=%x00%ct"]
    log = subprocess.run(
        ["git", "-c", "core.quotePath=false", "log", "--no-show-signature", *options, revision, "--"],
        cwd=root,
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    ).stdout
    commits = []
    for entry in log.split("\0")[1:]:
        time, *files = filter(None, entry.split("\n"))
        rows = (file.split("\t", 2) for file in files)
        # Git counts no lines in a binary file.
        lines = {path: 1 if added == "-" else int(added) + int(removed) for added, removed, path in rows}
        commits.append(Commit(int(time), lines))
    return commits
