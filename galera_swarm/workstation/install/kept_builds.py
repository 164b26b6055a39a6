"""A cache of programs built from Go modules, shared by this machine's checkouts and projects.

Building Pulumi takes minutes. Deleting the directory costs only that time.
"""

import os
import shutil
import time
from contextlib import suppress
from pathlib import Path

from galera_swarm.workstation.progress import print_message

#: A build that has been unused for this long is removed.
_KEPT_SECONDS = 90 * 24 * 3600


def directory() -> Path | None:
    """Return the cache directory, under XDG_CACHE_HOME; None for a user without a home."""
    given = Path(os.environ.get("XDG_CACHE_HOME", ""))
    try:
        return (given if given.is_absolute() else Path.home() / ".cache") / "galera-swarm" / "builds"
    except RuntimeError:
        return None


def take(key: str, output: Path) -> bool:
    """Link the program cached under `key` to `output`; returns whether there is a readable one."""
    kept = directory()
    if kept is None:
        return False
    try:
        _link(kept / key, output)
    except OSError:
        return False
    # Only its owner may mark it as used.
    with suppress(OSError):
        os.utime(kept / key)
    return True


def keep(key: str, program: Path) -> None:
    """Cache a program under `key`. A failure only means that other projects build it again."""
    kept = directory()
    if kept is None:
        return
    try:
        kept.mkdir(parents=True, exist_ok=True)
        _link(program, kept / key)
        for old in kept.iterdir():
            if time.time() - old.stat().st_mtime > _KEPT_SECONDS:
                old.unlink()
    except OSError as error:
        print_message(f"  the build is not cached for other projects: {error}")


def _link(source: Path, target: Path) -> None:
    """Hard-link a file, or copy it to another disk. `target` is replaced atomically."""
    target.parent.mkdir(parents=True, exist_ok=True)
    unfinished = target.with_name(f".{target.name}.{os.getpid()}")
    try:
        try:
            os.link(source, unfinished)
        except OSError:
            shutil.copy2(source, unfinished)
        unfinished.replace(target)
    finally:
        unfinished.unlink(missing_ok=True)
