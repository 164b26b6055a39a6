"""Implements `galera-swarm new`, `update` and `convert`, which manage a user's project directory.

A thin project pins the program as a wheel; a copied project contains its files. The project's record has its
version and the digests of its unedited files. A `Renewal` is the plan of what happens to each file.
"""

import json
import os
import re
import shlex
import socket
import sys
from pathlib import Path
from typing import NoReturn

from galera_swarm.launcher import carried, conversion, packing, pin, record, thin
from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.renewal import BESIDE, Fate, Renewal, renewal, renewal_to

_NOT_IN_A_NAME = re.compile(r"[^A-Za-z0-9_.-]+")
_LONGEST_NAME = 100
_ON_EXISTING = """\
  cp Pulumi.prod.yaml.example Pulumi.prod.yaml    # then list your existing servers in it
  galera-swarm doctor --stack prod
  galera-swarm up --stack prod"""


def find(start: Path) -> Path:
    """Return the project that a directory is in. Raises CommandError when it is in none."""
    for directory in (start, *start.parents):
        marks = (f"{pin.DIRECTORY}/record.json", "tools/checkout.py")
        if (directory / "Pulumi.yaml").is_file() and any((directory / mark).is_file() for mark in marks):
            return directory
    message = f"{start} is not in a galera-swarm project"
    raise CommandError(message, "galera-swarm new db && cd db, or cd to the project that you have")


def command_tree(source: Path) -> list[str]:
    """Return the command line that starts the commands in `source`. Raises CommandError if it has none."""
    starter = source / "tools" / "cli"
    if not starter.is_file():
        message = f"{starter} is missing; a project of release 0.2.0 has only make targets"
        raise CommandError(message, "galera-swarm update")
    return [base_python(), str(starter)]


def base_python() -> str:
    """Return the base interpreter of the virtual environment that `galera-swarm` is installed in."""
    return str(getattr(sys, "_base_executable", None) or sys.executable)


def refuse_if_interrupted(project: Path) -> None:
    """Raise CommandError if an interrupted update or conversion has left files of two versions."""
    known = record.read(project)
    if known is not None:
        _refuse_half_converted(project, known)
    if known is not None and known.under_way:
        message = f"the update of {project} to version {known.under_way} was interrupted"
        raise CommandError(message, "galera-swarm update")


def new(directory: Path, name: str | None, version: str, *, copy: bool = False) -> None:
    """Make a project in a directory that does not exist yet, or is empty. Raises CommandError."""
    _refuse_a_pinned_command()
    place = directory.resolve()
    existing = {entry.name for entry in place.iterdir()} - {".git"} if place.is_dir() else set()
    begun = record.read(place) if place.is_dir() else None
    # A record without a version is from an interrupted `new`, which is resumed.
    if place.exists() and (existing or not place.is_dir()) and (begun is None or begun.version):
        _refuse(place)
    wanted = name or _NOT_IN_A_NAME.sub("-", place.name).strip("-") or "db"
    if _NOT_IN_A_NAME.search(wanted) or len(wanted) > _LONGEST_NAME:
        message = f"{wanted!r} cannot be a project's name: use letters, digits and _ . -, 100 at most"
        raise CommandError(message, f"galera-swarm new {shlex.quote(str(directory))} --name db")
    place.mkdir(parents=True, exist_ok=True)
    before = begun or record.Record(under_way=version, thin=not copy)
    record.write(place, before)
    _write_version(place, before, version, wanted, dry_run=False)
    print(f"{directory} is a project of galera-swarm {version}. Deploy its database:\n")
    if place != Path.cwd():
        print(f"  cd {shlex.quote(str(directory))}")
    if sys.platform == "linux" and os.geteuid() == 0:
        print(
            f"  galera-swarm up\n\nThat is a sandbox on this machine. On your own servers:\n\n{_ON_EXISTING}"
        )
    else:
        print(f"{_ON_EXISTING}\n\nWithout servers, `galera-swarm up` uses a sandbox. It needs root on Linux.")


def update(project: Path, version: str, *, dry_run: bool, back: bool) -> None:
    """Bring a project to the installed version. Raises CommandError."""
    _refuse_a_pinned_command()
    before = record.read(project) or _without_a_record(project)
    _refuse_half_converted(project, before)
    wheel = pin.pinned(project) if before.thin else None
    newest = max(before.version, before.under_way, pin.version_of(wheel) if wheel else "", key=_numbers)
    if _numbers(version) < _numbers(newest) and not back:
        message = (
            f"{project} is of version {newest}, newer than the installed {version}, which may not"
            " understand the state of its stacks"
        )
        raise CommandError(
            message,
            "pipx install --force with the newer version, or to downgrade anyway: galera-swarm update --back",
        )
    if not dry_run:
        _refuse_during_deployment(project)
    plan, pinned = _write_version(
        project, before, version, carried.name_of(project) or project.name, dry_run=dry_run
    )
    news = [f"pin changed to {pinned}"] if pinned != wheel else []
    _report(plan, f"of version {version}", news, dry_run=dry_run)
    if before.thin and not dry_run:
        thin.install(project, "venv")


def convert(project: Path, *, dry_run: bool) -> None:
    """Turn a copied project into a thin one of the same version. Raises CommandError."""
    before = record.read(project) or _without_a_record(project)
    if before.thin and not before.converting:
        print(f"{project} is a thin project already")
        return
    if not before.converting:
        refuse_if_interrupted(project)
    if not dry_run:
        _refuse_during_deployment(project)
    plan = conversion.convert(project, before, dry_run=dry_run)
    _report(plan, f"a thin project of version {before.version}", [], dry_run=dry_run)
    if not dry_run:
        # The plugin for commands is started by a script that names the program's directory.
        thin.install(project, "venv", "plugins")


def _write_version(
    project: Path, before: record.Record, version: str, name: str, *, dry_run: bool
) -> tuple[Renewal, str | None]:
    """Write the installed version into a project; returns what was done, and the wheel of a thin project."""
    if not before.thin:
        plan = renewal(project, before, carried.source(), version, name)
        if not dry_run:
            plan.apply(before)
        return plan, None
    files = thin.files(carried.program(carried.source(), name), before, name)
    plan = renewal_to(project, before, files, version, thin.is_left_alone)
    wheel = packing.pack(carried.program(carried.source(), "galera-swarm"), version)
    if not dry_run:
        thin.store(project, wheel)
        thin.write_pin(project, wheel.name, pin.requirements(project))
        plan.apply(before)
    return plan, wheel.name


def _refuse_a_pinned_command() -> None:
    """Refuse to run from a project's pinned wheel, which may hold only a part of a release."""
    if (carried.source() / pin.MARKER).exists():
        message = (
            f"this galera-swarm ({sys.prefix}) came from a project's pinned wheel, and only runs projects"
        )
        raise CommandError(message, "use the galera-swarm that you installed from a release")


def _refuse_half_converted(project: Path, known: record.Record) -> None:
    if known.converting:
        message = f"the conversion of {project} to a thin project was interrupted"
        raise CommandError(message, "galera-swarm convert")


def _refuse(place: Path) -> None:
    where = shlex.quote(str(place))
    known = record.read(place) if place.is_dir() else None
    if known is not None:
        message = f"{place} is a project already" + (", and incomplete" if known.under_way else "")
        raise CommandError(message, f"cd {where} && galera-swarm update")
    message = f"{place} exists, and is not an empty directory"
    raise CommandError(message, f"galera-swarm new {shlex.quote(str(place.with_name(place.name + '-2')))}")


def _without_a_record(project: Path) -> NoReturn:
    """Refuse a project without a record of its files.

    They would all count as the user's, and stay beside the new ones.
    """
    if (project / ".git").exists() and (project / "requirements-dev.txt").exists():
        message = f"{project} is a clone of the repository, and not a project made by galera-swarm"
        raise CommandError(message, "git pull")
    message = (
        f"{project} has no {pin.DIRECTORY}/record.json, as after `pulumi new`, and nothing else tells"
        " which files you have changed; if you have no copy of it, a new project takes the stacks over, as"
        " on another workstation (docs/how-to/team.md#share-a-stack)"
    )
    name = carried.name_of(project) or project.name
    place = shlex.quote(str(project.with_name(f"{project.name}-2")))
    raise CommandError(message, f"galera-swarm new {place} --name {name}")


def _refuse_during_deployment(project: Path) -> None:
    """Refuse while Pulumi holds a stack's lock, since it reads the program's files until it ends."""
    for lock in (project / ".pulumi-state" / ".pulumi" / "locks").glob("**/*.json"):
        try:
            holder = json.loads(lock.read_text())
            pid, host = int(holder["pid"]), holder["hostname"]
        except FileNotFoundError, ValueError, KeyError:
            # It was released meanwhile, or its writer was killed.
            continue
        if host != socket.gethostname() or not _is_engine(pid):
            continue
        message = (
            f"stack {lock.parent.name} is being changed by process {pid}, with the files of this project"
        )
        raise CommandError(message, "wait until it has finished, then repeat the command")


def _is_engine(pid: int) -> bool:
    """Return whether this pid belongs to Pulumi. After a reboot it often belongs to another process."""
    try:
        return Path(f"/proc/{pid}/comm").read_text().strip() == "pulumi"
    except OSError:
        return not Path("/proc/self").exists() and _is_running(pid)


def _is_running(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        return True
    return True


def _report(plan: Renewal, what: str, news: list[str], *, dry_run: bool) -> None:
    counted = [(len(plan.paths(fate)), fate.value) for fate in (Fate.REPLACED, Fate.ADDED, Fate.REMOVED)]
    changed = ", ".join([*news, *(f"{count} {how}" for count, how in counted if count)])
    done = "would be" if dry_run else "is"
    print(f"{plan.project} {done} {what}: {changed or 'no file had to change'}")
    unmerged = plan.unmerged()
    for fate in (Fate.YOURS, Fate.DELETED, Fate.ORPHAN):
        if paths := [path for path in plan.paths(fate) if path not in unmerged]:
            print(f"\n{fate.value}:\n" + "\n".join(f"  {path}" for path in paths))
    if not unmerged:
        return
    print(f"\n{Fate.BOTH.value}, and kept" + ("" if dry_run else "; compare yours with the new one") + ":")
    for path in unmerged:
        print(f"  {path}" if dry_run else f"  diff -u {shlex.quote(path)} {shlex.quote(f'{BESIDE}/{path}')}")
    if not dry_run:
        print("\nMerge what you need, delete the new copies, and check `galera-swarm preview` before `up`.")


def _numbers(version: str) -> tuple[int, ...]:
    return tuple(int(number) for number in re.findall(r"\d+", version.partition("+")[0])[:3])
