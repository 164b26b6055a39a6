"""Reads and writes `.galera-swarm/record.json`: a project's version, and the digests of its unedited files.

`galera-swarm update` replaces only files that match the record. It is committed with the project, so that
anyone who clones it can update it. A thin project pins the program as a wheel; a copied project contains it.
"""

import hashlib
import json
from dataclasses import dataclass, field
from pathlib import Path

from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.pin import DIRECTORY

#: The format of a thin project's record. A copied project's has format 1, which is implicit.
_THIN_FORMAT = 2
#: The digest of a path that is a symbolic link or otherwise not a regular file of the project.
FOREIGN = "foreign"


@dataclass(frozen=True)
class Record:
    """A project's version, and the digests of its files.

    `under_way` is the version of an unfinished update, `converting` the wheel of a conversion.
    """

    version: str = ""
    under_way: str = ""
    files: dict[str, frozenset[str]] = field(default_factory=dict)
    thin: bool = False
    converting: str = ""


def read(project: Path) -> Record | None:
    """Return the record of a project; None when it has none. Raises CommandError when it cannot be read."""
    file = _file(project)
    try:
        raw = json.loads(file.read_text())
        if raw.get("format", 1) > _THIN_FORMAT:
            message = f"{file} has format {raw['format']}, which this galera-swarm is too old to read"
            raise CommandError(message, "install a newer release of galera-swarm")
        is_thin = raw.get("format") == _THIN_FORMAT
        files = {path: frozenset(digests.split()) for path, digests in raw[_key(is_thin)].items()}
        return Record(raw["version"], raw.get("under_way", ""), files, is_thin, raw.get("converting", ""))
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, AttributeError, TypeError) as error:
        message = (
            f"{file} is damaged, and without it galera-swarm cannot tell which files of the project you"
            " changed"
        )
        raise CommandError(
            message, f"git checkout {DIRECTORY}/{file.name}, or restore it from a backup"
        ) from error


def write(project: Path, record: Record) -> None:
    """Write the record atomically."""
    raw = {
        **({"format": _THIN_FORMAT} if record.thin else {}),
        "version": record.version,
        **({"converting": record.converting} if record.converting else {}),
        **({"under_way": record.under_way} if record.under_way else {}),
        _key(record.thin): {
            path: " ".join(sorted(digests)) for path, digests in sorted(record.files.items())
        },
    }
    replace(_file(project), (json.dumps(raw, indent=1) + "\n").encode(), executable=False)


def replace(file: Path, content: bytes, *, executable: bool) -> None:
    """Write a file atomically."""
    file.parent.mkdir(parents=True, exist_ok=True)
    unfinished = file.with_name(f".{file.name}.unfinished")
    unfinished.write_bytes(content)
    unfinished.chmod(0o755 if executable else 0o644)
    unfinished.replace(file)


def digest(content: bytes) -> str:
    """Return the digest of a file's content, the same for both kinds of line ends."""
    text = content if b"\0" in content else content.replace(b"\r\n", b"\n")
    return hashlib.sha256(text).hexdigest()


def digest_in(project: Path, path: str) -> str | None:
    """Return the digest of a project's file; None if it does not exist.

    A link, or a file below one, may lead out of the project. It counts as foreign and is never written.
    """
    place = project
    for part in path.split("/"):
        place = place / part
        if place.is_symlink():
            return FOREIGN
        if not place.exists():
            return None
        if place.is_file():
            break
    is_there = place == project / path and place.is_file()
    return digest(place.read_bytes()) if is_there else FOREIGN


def _key(is_thin: bool) -> str:
    """Return the key of the record's files.

    Version 0.2.0 looks for `files`; without it, it refuses to update a thin project.
    """
    return "written" if is_thin else "files"


def _file(project: Path) -> Path:
    return project / DIRECTORY / "record.json"
