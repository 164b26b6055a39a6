"""Reads a thin project's pin: the line of requirements.txt that names its galera-swarm wheel.

Such a project has only the user's files and that wheel. Its modules are installed into `.venv`. Its Makefile,
manual and `tools/` are unpacked into `.tools/galera-swarm`, since they are needed before `.venv` exists. A
project's `tools/run` imports this module straight from the wheel, so it reads no file of its own package.
"""

import fcntl
import hashlib
import os
import re
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple, NoReturn

from galera_swarm.launcher.errors import CommandError

DIRECTORY = ".galera-swarm"
REQUIREMENTS = "requirements.txt"
UNPACKED = ".tools/galera-swarm"
#: Where a wheel has the files that are no modules; up to 0.7.0, the whole program.
PROGRAM = "galera_swarm/project"
#: A file at the top of a pinned program that holds the name of its wheel.
MARKER = ".pin"
WHEELS = "galera_swarm-*.whl"
LINE = re.compile(r"^[ \t]*(?:\./)?\.galera-swarm/(galera_swarm-[^\s/]+-py3-none-any\.whl)", re.MULTILINE)


class File(NamedTuple):
    """A file that is to be written into a project or a wheel."""

    content: bytes
    executable: bool = False


def wheel_name(version: str, files: Mapping[str, File]) -> str:
    """Return the name of the wheel with these files.

    It includes their digest, so pip distinguishes two builds.
    """
    digest = hashlib.sha256()
    for path, file in sorted(files.items()):
        digest.update(f"{path}\0{file.executable}\0{len(file.content)}\0".encode() + file.content)
    return f"galera_swarm-{version}+{digest.hexdigest()[:16]}-py3-none-any.whl"


def version_of(wheel: str) -> str:
    """Return the release in a wheel's name, without the digest."""
    return wheel.split("-")[1].partition("+")[0]


def requirements(project: Path) -> str:
    """Return the text of a project's requirements.txt with its line ends; empty if there is none."""
    try:
        return (project / REQUIREMENTS).read_bytes().decode("utf-8-sig")
    except FileNotFoundError:
        return ""
    except UnicodeDecodeError as error:
        message = f"{project / REQUIREMENTS} is not in UTF-8"
        raise CommandError(message, "save it as UTF-8") from error


def pinned(project: Path) -> str | None:
    """Return the name of the wheel that a project pins. Raises CommandError if it pins several."""
    wheels = sorted(set(LINE.findall(requirements(project))))
    if len(wheels) > 1:
        message = f"{project / REQUIREMENTS} pins galera-swarm more than once: {' and '.join(wheels)}"
        raise CommandError(message, "delete all of these lines but one")
    return wheels[0] if wheels else None


def source(project: Path) -> Path:
    """Return the directory with a project's `tools/` and Makefile: the project itself, unless it is thin.

    Unpacks the pinned wheel on first use and after the pin has changed. Raises CommandError.
    """
    wheel = pinned(project)
    if wheel is None:
        if (project / "tools" / "checkout.py").is_file():
            return project
        message = f"{project} has neither the program nor a pinned version of it in {REQUIREMENTS}"
        remedy = f"git checkout {REQUIREMENTS}, or pin the installed version: galera-swarm update"
        raise CommandError(message, remedy)
    target = project / UNPACKED
    if not _holds(target, wheel):
        target.parent.mkdir(exist_ok=True)
        with (target.parent / "source.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not _holds(target, wheel):
                _unpack(project / DIRECTORY / wheel, target)
    return target


def contents(wheel: Path) -> dict[str, File]:
    """Return the files of a pinned wheel, without its metadata.

    Raises CommandError unless they match its name.
    """
    # Imported here to keep `--help` fast.
    import zipfile
    import zlib

    remedy = f"git checkout {DIRECTORY}, or pin the installed version: galera-swarm update"
    try:
        with zipfile.ZipFile(wheel) as archive:
            files = {
                entry.filename: File(archive.read(entry), bool(entry.external_attr >> 16 & 0o100))
                for entry in archive.infolist()
                if ".dist-info/" not in entry.filename and entry.filename != f"{PROGRAM}/{MARKER}"
            }
    except FileNotFoundError as error:
        message = f"the pinned version is missing: {wheel} has to be committed with the project"
        raise CommandError(message, remedy) from error
    except zipfile.BadZipFile, zlib.error, EOFError:
        files = {}
    if wheel_name(version_of(wheel.name), files) != wheel.name or any(".." in p.split("/") for p in files):
        message = f"{wheel} is damaged: its content does not match the digest in its name"
        raise CommandError(message, remedy)
    return files


def start(project: Path, tool: str) -> NoReturn:
    """Replace this process by `tools/<tool>` of the pinned version. `--source` only prints where that is."""
    try:
        directory = source(project)
    except (CommandError, OSError) as error:
        sys.exit(f"tools/{tool}: {error}")
    if sys.argv[1:] == ["--source"]:
        print(directory.relative_to(project))
        sys.exit(0)
    os.execv(sys.executable, [sys.executable, str(directory / "tools" / tool), *sys.argv[1:]])  # noqa: S606


def _holds(target: Path, wheel: str) -> bool:
    try:
        return (target / MARKER).read_text() == wheel
    except FileNotFoundError:
        return False


def _unpack(wheel: Path, target: Path) -> None:
    """Unpack beside the target and rename, so that an interrupted run never leaves a partial version."""
    import shutil

    new, old = target.with_suffix(".new"), target.with_suffix(".old")
    files = contents(wheel)
    for leftover in (new, old):
        shutil.rmtree(leftover, ignore_errors=True)
    for path, file in files.items():
        if path.startswith(f"{PROGRAM}/"):
            place = new / Path(path).relative_to(PROGRAM)
            place.parent.mkdir(parents=True, exist_ok=True)
            place.write_bytes(file.content)
            place.chmod(0o755 if file.executable else 0o644)
    (new / MARKER).write_text(wheel.name)
    if target.exists():
        target.rename(old)
    new.rename(target)
    shutil.rmtree(old, ignore_errors=True)
