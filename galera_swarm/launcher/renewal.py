"""Plans and writes a version's files into a project, for `galera-swarm new`, `update` and `convert`.

The project's `Record` has the digests of the files as they were written, so a user's edits are kept. Until
the end it has each file's old and new digest, so that the next run can finish an interrupted one.
"""

import dataclasses
import enum
import os
import shutil
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.launcher import carried
from galera_swarm.launcher.pin import DIRECTORY, File
from galera_swarm.launcher.record import Record, digest, digest_in, replace, write

#: Where the new version of a file is saved if the user has edited the old one.
BESIDE = f"{DIRECTORY}/new"
#: The program does not need these files, so an update does not restore them if they were deleted.
_OPTIONAL = ("docs/", "Pulumi.dev", "Pulumi.prod", "README.md", "CHANGELOG.md", "CONTRIBUTING.md")


class Fate(enum.Enum):
    """What happens to one file of a project."""

    SAME = "unchanged"
    ADDED = "new"
    REPLACED = "replaced"
    REMOVED = "removed"
    YOURS = "changed only by you, and kept"
    BOTH = "changed by you and by the new version"
    ORPHAN = "changed by you, and no longer part of galera-swarm"
    DELETED = "deleted by you, and left out"


def fate(path: str, known: frozenset[str], mine: str | None, theirs: str | None) -> Fate:
    """Return a file's fate from its digests: `known` in the record, `mine` on disk, `theirs` the new one."""
    if mine == theirs:
        return Fate.SAME
    if theirs is None:
        return Fate.REMOVED if mine in known else Fate.ORPHAN
    if mine is None:
        return Fate.DELETED if known and path.startswith(_OPTIONAL) else Fate.ADDED
    if mine in known:
        return Fate.REPLACED
    return Fate.YOURS if theirs in known else Fate.BOTH


@dataclass(frozen=True)
class Renewal:
    """The plan for updating a project to a version. `digests` are those of the version's `files`.

    `carried_over` are the record's entries for files that the update ignores.
    """

    project: Path
    files: Mapping[str, File]
    version: str
    carried_over: Mapping[str, frozenset[str]]
    digests: Mapping[str, str]
    fates: Mapping[str, Fate]

    def paths(self, *fates: Fate) -> list[str]:
        """Return the files that have one of these fates."""
        return [path for path, fate in self.fates.items() if fate in fates]

    def unmerged(self) -> list[str]:
        """Return the edited files for which a new version has been saved, or will be."""
        beside = [path for path in self.paths(Fate.YOURS) if (self.project / BESIDE / path).exists()]
        return sorted([*self.paths(Fate.BOTH), *beside])

    def apply(self, before: Record) -> None:
        """Change the project."""
        written, removed = self.paths(Fate.ADDED, Fate.REPLACED), self.paths(Fate.REMOVED)
        known = dict(before.files)
        known.update({path: known.get(path, frozenset()) | {self.digests[path]} for path in written})
        write(self.project, dataclasses.replace(before, under_way=self.version, files=known))
        for path in self.paths(*set(Fate) - {Fate.YOURS}):
            self._remove(f"{BESIDE}/{path}")
        for path in written:
            self._put(path, path)
        for path in self.paths(Fate.SAME):
            self._restore_mode(path)
        for path in removed:
            self._remove(path)
        for path in self.paths(Fate.BOTH):
            self._put(path, f"{BESIDE}/{path}")
        files = {path: frozenset({digest}) for path, digest in self.digests.items()}
        write(self.project, Record(self.version, "", {**self.carried_over, **files}, before.thin))

    def _put(self, path: str, place: str) -> None:
        replace(self.project / place, self.files[path].content, executable=self.files[path].executable)

    def _remove(self, path: str) -> None:
        file = self.project / path
        if file.exists():
            file.unlink()
            _remove_empty(self.project, file.parent)

    def _restore_mode(self, path: str) -> None:
        file = self.project / path
        if self.files[path].executable and not os.access(file, os.X_OK):
            file.chmod(0o755)


def renewal(project: Path, before: Record, source: Path, version: str, name: str) -> Renewal:
    """Return what the program in `source` would do to a copied project."""
    return renewal_to(project, before, carried.program(source, name), version, lambda _path: False)


def renewal_to(
    project: Path, before: Record, files: Mapping[str, File], version: str, stays: Callable[[str], bool]
) -> Renewal:
    """Decide what happens to each file of a project; nothing is changed.

    A recorded file that is not among `files` is removed, unless it `stays` or the user has changed it.
    """
    new = {path: digest(file.content) for path, file in files.items()}
    carried_over = {path: known for path, known in before.files.items() if path not in new and stays(path)}
    fates = {}
    for path in sorted({*new, *before.files} - {*carried_over}):
        known, mine = before.files.get(path, frozenset()), digest_in(project, path)
        if mine is None and before.under_way:
            # Not deleted, but not yet written.
            known = frozenset()
        if mine is not None or path in new:
            fates[path] = fate(path, known, mine, new.get(path))
    return Renewal(project, files, version, carried_over, new, fates)


def _remove_empty(project: Path, directory: Path) -> None:
    """Remove a directory that holds only `__pycache__`, and then any parents that become empty."""
    while directory != project and not any(entry.name != "__pycache__" for entry in directory.iterdir()):
        shutil.rmtree(directory)
        directory = directory.parent
