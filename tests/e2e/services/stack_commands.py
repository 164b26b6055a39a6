"""Runs `galera-swarm` commands and SQL on a deployed stack."""

import subprocess

from tests.e2e.stack import ROOT, Stack


def run(stack: Stack, *words: str, status: int | None = 0) -> str:
    """Return what a command prints; its errors if it has to fail. status: None for any."""
    command = [str(ROOT / "tools/cli"), "--stack", stack.name, *words]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=900, check=False)
    print(done.stderr + done.stdout)
    assert status in (None, done.returncode)
    return done.stderr if status else done.stdout


def sql(stack: Stack, statements: str) -> list[str]:
    return run(stack, "sql", "-e", statements, "demo").split()
