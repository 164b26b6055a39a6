"""Runs a starter as if this Python were too old, with fake interpreters on the PATH."""

import subprocess
import sys
from pathlib import Path

#: Runs a program as an old Python would that can read it.
AS_OLD = """
import runpy, sys
sys.version_info = (3, 10, 12, "final", 0)
sys.argv = sys.argv[1:]
runpy.run_path(sys.argv[0], run_name="__main__")
"""


def python(directory: Path, name: str, text: str) -> None:
    (directory / name).write_text(f"#!/bin/sh\n{text}\n")
    (directory / name).chmod(0o755)


def started(path: Path, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-c", AS_OLD, *words],
        env={"PATH": f"{path}:/nowhere"},
        capture_output=True,
        text=True,
        timeout=30,
        check=False,
    )
