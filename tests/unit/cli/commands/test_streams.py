"""Commands in any locale, on a closed pipe and on a full disk, as real processes."""

import os
import subprocess
import sys
from typing import IO

import pytest

from galera_swarm.workstation.checkout import ROOT

#: Runs `sql` with a program in place of `ssh` that, like it, ignores a failure to write its results.
SQL = """
import io, sys
from contextlib import nullcontext
from galera_swarm.cli.operations.shell.sql import _Batch
from galera_swarm.streams import run_with_streams
client = lambda *_: nullcontext(["sh", "-c", "seq 100000 2>/dev/null; true"])
sys.exit(run_with_streams("galera-swarm", lambda: _Batch(client, iter).run(io.BytesIO(), [])))
"""
PROGRAMS = {
    "a command": ["tools/cli", "status", "--help"],
    "the installed command": ["-m", "galera_swarm", "completion", "bash"],
    "the sandbox": ["-m", "galera_swarm.sandbox", "--help"],
    "sql": ["-c", SQL],
}
ASCII = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}


def run(words: list[str], stdout: IO[bytes] | int, **variables: str) -> subprocess.CompletedProcess[bytes]:
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONUNBUFFERED"}
    return subprocess.run(
        [sys.executable, *words],
        cwd=ROOT,
        env=environment | variables,
        stdout=stdout,
        stderr=subprocess.PIPE,
        check=False,
    )


@pytest.mark.parametrize("program", PROGRAMS)
def test_a_closed_pipe_ends_a_command_silently(program: str) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        done = run(PROGRAMS[program], pipe)
    assert (done.returncode, done.stderr) == (141, b"")


@pytest.mark.parametrize("program", PROGRAMS)
def test_a_full_disk_is_a_failure_with_one_line(program: str) -> None:
    with open("/dev/full", "wb") as disk:
        done = run(PROGRAMS[program], disk)
    (line,) = done.stderr.splitlines()
    assert (done.returncode, line.endswith(b": No space left on device")) == (1, True)


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        (ASCII, b"2 -> 4 ... caf\\xe9 \\u8868\n"),
        ({"PYTHONIOENCODING": "latin-1"}, b"2 -> 4 ... caf\xe9 \\u8868\n"),
        ({"LC_ALL": "C.UTF-8"}, "2 → 4 … café 表\n".encode()),
    ],
)
def test_output_follows_the_locale_and_loses_nothing(variables: dict[str, str], expected: bytes) -> None:
    program = (
        "from galera_swarm.streams import run_with_streams\n"
        f"run_with_streams('', lambda: print({'2 → 4 … café 表'!a}))"
    )
    assert run(["-c", program], subprocess.PIPE, **variables).stdout == expected


@pytest.mark.parametrize("program", [["tools/cli"], ["-m", "galera_swarm"], ["-m", "galera_swarm.sandbox"]])
def test_help_in_an_ascii_locale(program: list[str]) -> None:
    done = run([*program, "--help"], subprocess.PIPE, **ASCII)
    assert (done.returncode, done.stderr, done.stdout.isascii()) == (0, b"", True)


def test_a_broken_pipe_to_another_program_is_reported() -> None:
    program = (
        "import sys, galera_swarm.cli.commands.main as it\n"
        "def parse(_): raise BrokenPipeError\n"
        "it.parse = parse; it.explained = repr; sys.exit(it.main(['status']))"
    )
    done = run(["-c", program], subprocess.PIPE)
    assert (done.returncode, b"BrokenPipeError" in done.stderr) == (1, True)
