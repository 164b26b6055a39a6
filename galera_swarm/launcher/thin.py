"""Writes the files of a thin project for `galera-swarm new`, `update` and `convert`.

A thin project does not contain the program. Its requirements.txt names (pins) a wheel that does.
"""

import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from galera_swarm.launcher import pin
from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.packing import Wheel
from galera_swarm.launcher.pin import File
from galera_swarm.launcher.record import Record, replace

_TEMPLATE = Path(__file__).resolve().parent / "template"
#: The program's files that a thin project has too, and that an update renews.
SHARED = ("Pulumi.yaml", "Pulumi.prod.yaml.example", "__main__.py")
_STACK_FILE = re.compile(r"Pulumi\.[^/]+\.ya?ml")


def templates(before: Record, name: str) -> dict[str, File]:
    """Return the files that only a thin project has. One that was converted keeps its `tools/setup`."""
    tools = ["tools/run", "tools/env", *({"tools/setup"} & before.files.keys())]
    return {
        ".gitignore": File((_TEMPLATE / "gitignore").read_bytes()),
        "Makefile": File((_TEMPLATE / "Makefile").read_bytes()),
        "README.md": File((_TEMPLATE / "README.md").read_bytes().replace(b"{name}", name.encode())),
        **dict.fromkeys(tools, File((_TEMPLATE / "tool").read_bytes(), executable=True)),
    }


def files(program: Mapping[str, File], before: Record, name: str) -> dict[str, File]:
    """Return what `new` and `update` write, apart from the pin. Only `new` writes a stack file."""
    shared = SHARED if before.version else (*SHARED, "Pulumi.dev.yaml")
    return {**templates(before, name), **{path: program[path] for path in shared}}


def is_left_alone(path: str) -> bool:
    """Return whether a file belongs to the user even while it is unchanged."""
    return bool(_STACK_FILE.fullmatch(path)) or path in (".gitattributes", pin.REQUIREMENTS)


def store(project: Path, wheel: Wheel) -> None:
    """Put a wheel into the project, unless an intact one of that name is there."""
    file = project / pin.DIRECTORY / wheel.name
    try:
        pin.contents(file)
    except CommandError:
        replace(file, wheel.content, executable=False)


def write_pin(project: Path, wheel: str, text: str) -> None:
    """Make `text` the project's requirements.txt, with `wheel` as its pin, and remove all other wheels."""
    line = f"./{pin.DIRECTORY}/{wheel}"
    text, count = pin.LINE.subn(line, text)
    if not count:
        comment = "# The pinned galera-swarm; `galera-swarm update` changes it. Add your own packages below."
        text = f"{comment}\n{line}\n{text}"
    file = (project / pin.REQUIREMENTS).resolve()
    replace(file, text.encode(), executable=False)
    for other in (project / pin.DIRECTORY).glob(pin.WHEELS):
        if other.name != wheel:
            other.unlink()


def install(project: Path, *steps: str) -> None:
    """Repeat those steps of setup that were done before, so that plain `pulumi` runs the new pin at once."""
    done = [step for step in steps if (project / ".tools" / "stamps" / step).exists()]
    if not done:
        return
    setup = pin.source(project) / "tools" / "setup"
    command = [sys.executable, str(setup), "--quiet", *(f"--only={step}" for step in done)]
    sys.stdout.flush()
    if subprocess.run(command, cwd=project, check=False).returncode != 0:
        message = "the project's files are complete, but the pinned version could not be installed"
        raise CommandError(message, "galera-swarm setup")
