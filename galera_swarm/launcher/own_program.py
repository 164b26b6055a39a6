"""Runs commands in a user's own Pulumi program, which has installed galera-swarm as a package.

They run in the program's Python, so that they have the version that deploys the stack.
"""

import importlib.util
import os
import re
import sys
from pathlib import Path
from typing import NoReturn

from galera_swarm.launcher import carried, pin
from galera_swarm.launcher.errors import CommandError

#: Passes the program's directory to workstation/checkout.py.
VARIABLE = "GALERA_SWARM_PROGRAM"
_VIRTUALENV = re.compile(r"""^[^#\n]*\bvirtualenv:[ \t]*["']?([^"'#,}\n]+)""", re.MULTILINE)


def find(start: Path) -> Path | None:
    """Return the nearest Pulumi project, if it uses galera-swarm but was not made by it."""
    place = next(
        (directory for directory in (start, *start.parents) if (directory / "Pulumi.yaml").is_file()), None
    )
    if place is None or (place / pin.DIRECTORY).exists() or (place / "tools" / "checkout.py").exists():
        return None
    files = (file for kind in ("*.py", "requirements*.txt", "pyproject.toml") for file in place.glob(kind))
    return place if any(re.search(rb"galera[-_]swarm", file.read_bytes()) for file in files) else None


def start(program: Path, words: list[str], started_in: str) -> NoReturn:
    """Replace this process by the command in `words`. Raises CommandError."""
    if words[0] in ("update", "convert"):
        message = f"{program} is your own Pulumi program, which has galera-swarm as a package"
        raise CommandError(message, "change its version in the program's requirements, then: pulumi install")
    environment = _environment(program)
    if environment and environment.resolve() != Path(sys.prefix).resolve():
        if not (environment / "bin" / "galera-swarm").exists():
            _refuse(environment)
        os.chdir(started_in)
        _exec([str(environment / "bin" / "python"), "-Pm", "galera_swarm", "-C", str(program), *words], {})
    if not importlib.util.find_spec("pulumi_docker"):
        _refuse(Path(sys.prefix))
    tool = "cli"
    if words[0] == "run":
        tool, words = "run", words[2:] if words[1:2] == ["--"] else words[1:]
    os.chdir(program)
    variables = {VARIABLE: str(program), "GALERA_SWARM_STARTED_IN": started_in}
    _exec([sys.executable, str(carried.source() / "tools" / tool), *words], variables)


def _environment(program: Path) -> Path | None:
    """Return the virtual environment in Pulumi.yaml, or else `.venv`. None if the user's shell chooses it."""
    named = _VIRTUALENV.search((program / "Pulumi.yaml").read_text("utf-8-sig"))
    if named:
        return program / named[1].strip()
    return program / ".venv" if (program / ".venv").is_dir() else None


def _refuse(environment: Path) -> NoReturn:
    message = f"galera-swarm[pieces] is not installed in {environment}"
    raise CommandError(message, "pulumi install; with Poetry, also use: poetry run galera-swarm")


def _exec(command: list[str], variables: dict[str, str]) -> NoReturn:
    os.execve(command[0], command, {**os.environ, **variables})  # noqa: S606
