"""`galera-swarm convert`: turns a project that contains the program into a thin one, which pins a wheel.

The wheel is built from the project's own files, whatever version is installed. The stacks' previews do not
change. The `Record` has the digests of the unedited files, and a `Renewal` is the plan of which files to
write and remove.
"""

import dataclasses
import shutil
from pathlib import Path

from galera_swarm.launcher import carried, packing, pin, record, thin
from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.pin import File
from galera_swarm.launcher.record import Record
from galera_swarm.launcher.renewal import Renewal, renewal_to

#: Files at the top that belong to the program. In its directories, all files do.
_PROGRAM_AT_THE_TOP = ("Makefile", "constraints.txt", pin.REQUIREMENTS)


def convert(project: Path, before: Record, *, dry_run: bool) -> Renewal:
    """Convert a project, or finish an interrupted conversion. Raises CommandError before any change."""
    wheel = None if before.converting else packing.pack(_program(project, before), before.version)
    name = before.converting if wheel is None else wheel.name
    files = thin.templates(before, carried.name_of(project) or project.name)
    begun = dataclasses.replace(before, thin=True, converting=name)
    plan = renewal_to(project, begun, files, before.version, _stays)
    if dry_run:
        return plan
    if wheel is not None:
        thin.store(project, wheel)
    # From here on the wheel is the only complete copy of the program.
    pin.contents(project / pin.DIRECTORY / name)
    record.write(project, begun)
    thin.write_pin(project, name, pin.requirements(project) if pin.pinned(project) else "")
    plan.apply(begun)
    shutil.rmtree(project / "tools" / "__pycache__", ignore_errors=True)
    return plan


def _stays(path: str) -> bool:
    return thin.is_left_alone(path) or path in thin.SHARED


def _program(project: Path, before: Record) -> dict[str, File]:
    """Return the wheel's files: the project's unedited files.

    Raises CommandError if the user has changed the program itself, or if it is too old.
    """
    if "tools/cli" not in before.files:
        message = f"version {before.version} cannot run in a thin project"
        raise CommandError(message, "galera-swarm update && galera-swarm convert")
    found = {path: record.digest_in(project, path) for path in before.files}
    unchanged = {path for path, digest in found.items() if digest in before.files[path]}
    own = {
        path: "deleted" if found[path] is None else "changed"
        for path in found.keys() - unchanged
        if _is_program(path)
    }
    own.update(dict.fromkeys(_added(project, before), "added"))
    if own:
        listed = "".join(f"\n  {how:8} {path}" for path, how in sorted(own.items()))
        message = (
            "a thin project cannot hold changes to the program, so nothing was converted. This project keeps"
            f" working as a copy. Your changes:{listed}"
        )
        remedy = "move your code to __main__.py or to a package of your own, restore these files, and repeat"
        raise CommandError(message, remedy)
    # An edited Pulumi.yaml is the user's, but the tools need one to show their help outside a project.
    neutral = {"Pulumi.yaml": File(b"name: galera-swarm\n")}
    return {**neutral, **{path: _read(project / path) for path in unchanged}}


def _is_program(path: str) -> bool:
    return path in _PROGRAM_AT_THE_TOP or ("/" in path and not path.startswith("docs/"))


def _added(project: Path, before: Record) -> list[str]:
    """Return the user's files in the program's directories. The program may import or deploy them."""
    tops = {path.split("/")[0] for path in before.files if "/" in path and _is_program(path)}
    files = [file for top in tops for file in (project / top).rglob("*") if not file.is_dir()]
    paths = [file.relative_to(project).as_posix() for file in files if "__pycache__" not in file.parts]
    # tools/ remains, and the user's scripts in it keep working.
    return [
        path
        for path in paths
        if path not in before.files and (path.endswith(".py") or not path.startswith("tools/"))
    ]


def _read(file: Path) -> File:
    return File(file.read_bytes(), bool(file.stat().st_mode & 0o100))
