"""The backup repository, used so that a killed restic blocks neither backups nor restores.

Reads take no lock, so they also work on a full disk or with read-only keys; the claim `reading` keeps the
agents from pruning meanwhile. Backups and the archive take only shared locks. An agent takes the exclusive
lock only while it holds the claim `tidy`. So the holder of that claim knows that any agent's exclusive lock
is stale, and need not wait the half hour after which restic assumes so.

A claim is an expiring lock in the notebook, the agents' shared table. `place` names the repository's
location, and `switch` is a random ID that the stack renews whenever backups are enabled.
"""

import json
import re
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, TypeVar

from . import bucket, mirror
from .catalogue import Catalogue, Owner, read_catalogue
from .config import Config
from .errors import BackupError
from .notebook import Notebook, TakenError, is_claimed
from .owner import ForeignError, other_stacks, require_own, without_other_stacks
from .restic import LOCKED, MISSING, Restic, ResticError
from .schedule import Notes
from .sql import SqlError
from .system import locked, log_line, note, now, output_of, remove, text_of

T = TypeVar("T")

_AGENT_HOST = re.compile(r"backup-(\d+|uploads)")
_LOCK_SECONDS = 600
#: In a shared repository, locks must expire: the other stack's agents have the same host names.
_EXPIRY_SECONDS = 1800


class Repository:
    """The stack's own repository. All methods raise BackupError."""

    def __init__(self, config: Config, notebook: Notebook, restic: Restic) -> None:
        self._config, self._notebook, self.restic = config, notebook, restic

    def read(self, *words: str, seconds: float = inf) -> str:
        """Runs a read-only command, with one retry, since a snapshot may be replaced during the read."""
        try:
            output, warnings = self.restic.run(*words, "--no-lock", "--quiet", seconds=seconds)
            if "Ignoring" not in warnings:
                return output
        except ResticError as exc:
            if exc.status != 1:
                raise
        return self.restic.run(*words, "--no-lock", "--quiet", seconds=seconds)[0]

    def with_checksums(self, snapshot: str, use: Callable[[Path], T]) -> T:
        """Downloads the file of a `rows` snapshot for one call."""
        with TemporaryDirectory(dir=self._config.spool) as directory:
            self.read("restore", snapshot, f"--target={directory}")
            return use(Path(directory, "rows"))

    def catalogue(self, wanted: str = "-") -> Catalogue:
        """Return this cluster's snapshots. wanted: a backup's ID, which may be another stack's."""
        return without_other_stacks(self._listed(), self._config.switch) if wanted == "-" else self._listed()

    def _listed(self) -> Catalogue:
        return read_catalogue(self.read("snapshots", "--json", seconds=60), self._config.cluster)

    def owned(self, *, takes_over: bool = False) -> Catalogue:
        """Return the catalogue, for a caller that goes on to write. Raises ForeignError."""
        return self._claimed(self._listed(), takes_over=takes_over)

    def foreign(self) -> list[str]:
        """Return why this cluster may not write here; nothing if it may.

        Unlike `owned`, it records no owner.
        """
        own = Owner(0, self._notebook.cluster_uuid(), self._config.switch, "")
        try:
            require_own(self._listed(), own, self._notebook.read(), text_of(self._config.secret("place")))
        except ForeignError as exc:
            return [str(exc)]
        return []

    def _claimed(self, catalogue: Catalogue, *, takes_over: bool = False) -> Catalogue:
        """Record this cluster as the owner, and return its part of the catalogue. Raises ForeignError."""
        owner, switch = catalogue.owner or Owner(0, "", ""), self._config.switch
        others = "+".join(sorted(other_stacks(catalogue, switch)))
        try:
            notes = self._notebook.read()
            own = Owner(owner.turn, self._notebook.cluster_uuid(), switch, others)
        except SqlError:
            if owner.switch == switch:
                return without_other_stacks(catalogue, switch)
            raise
        if not takes_over:
            require_own(catalogue, own, notes, text_of(self._config.secret("place")))
        if own != owner:
            tags = [
                "owner",
                f"turn={own.turn + 1}",
                f"uuid={own.uuid}",
                f"switch={switch}",
                f"others={others}",
            ]
            try:
                self.save_text("owner", "\n".join(tags), tags, seconds=60)
            except ResticError:  # a full repository must still be pruned
                if takes_over:
                    raise
        return without_other_stacks(catalogue, switch)

    def open(self) -> Catalogue:
        """Return the catalogue as `owned` does, after creating the repository if this place never had one."""
        place, deadline = text_of(self._config.secret("place")), time.monotonic() + 90
        while True:
            try:
                catalogue = self._listed()
                break
            except ResticError as exc:
                if exc.status != MISSING:
                    raise
                if time.monotonic() > deadline:
                    unmade = self._notebook.read()["unmade"]
                    raise BackupError(unmade.text if unmade.at > now() - 120 else str(exc)) from exc
            if self._create(place):
                catalogue = Catalogue()
                break
            time.sleep(1)
        catalogue = self._claimed(catalogue)
        if place and (notes := self._notebook.read())["place"].text != place:
            if notes["place"].text or not catalogue.backups:  # earlier releases recorded no place
                self._forget_former(notes)
            self._notebook.write("place", place)
        return catalogue

    def _forget_former(self, notes: Notes) -> None:
        """Makes a backup and a restore test due, since the recorded results are of another repository."""
        if notes["full"].at:
            self._notebook.write("gap", "the backup repository is new: a backup follows automatically")
        self._notebook.delete("full", "proof", "partial")

    def _require_new(self, place: str) -> None:
        """Refuses a location that had a repository: a new one would hide that a disk is not mounted."""
        if place and self._notebook.read()["place"].text == place:
            server = self._config.mirror.partition(":")[0]
            other = (
                f"use its mirror (backup.to.server: {server})" if server else "name another place (backup.to)"
            )
            message = (
                f"the backup repository in {place.partition(' ')[2]} is gone: is its disk mounted? Bring it"
                f" back, or {other}"
            )
            raise BackupError(message)

    def _create(self, place: str) -> bool:
        """Initialises the repository under a claim, since two concurrent inits would leave it unreadable."""
        self._require_new(place)
        init = ["init"]
        # The REST server does not sync `config`, without which no backup opens. restic itself does.
        if self._config.store_dir.is_dir():
            if mirror.has_repository(self._config):
                return False  # `create_directory` copies it
            note(local := self._config.spool / "directory", str(self._config.store_dir))
            init.append(f"--repository-file={local}")
        elif "@backup-store:" in text_of(self._config.secret("repository")):
            return False  # `create_directory` runs on that server
        try:
            # A container that stops waits for this lock (../agent).
            with self._notebook.claim("store"), locked(self._config.spool / "init"):
                try:
                    self.restic.run(*init, seconds=60)
                except ResticError as exc:
                    if "already contains keys" not in str(exc) or not bucket.clear_unfinished(self._config):
                        raise
                    self.restic.run(*init, seconds=60)
        except TakenError:
            return False
        except ResticError as exc:
            if "already contains" in str(exc):
                message = (
                    "the backup repository has files but no `config`: bring that file back, or name another"
                    " place (backup.to)"
                )
                raise BackupError(message) from exc
            if "already" not in str(exc):
                raise
            return False
        return True

    def create_directory(self) -> None:
        """Creates a missing repository on this server, or reports to the other agents why that fails.

        If the mirror has one, as after this server was replaced, that one is continued.
        """
        store = self._config.store_dir
        if (store / mirror.FOLLOWS).exists():  # the directory was the mirror before
            remove(store / mirror.FOLLOWS)
        if (store / "config").exists():
            return
        try:
            # Docker does not sync a new volume's options, and does not start if a power cut empties them.
            output_of("sync", "--file-system", self._config.restic.parent)
            with suppress(TakenError), self._notebook.claim("store"):
                if not (store / "config").exists() and not any(store.glob("data/*/*")):
                    files = [path for path in store.glob("*/*") if path.is_file()]
                    if all(path.parent.name == "keys" for path in files):  # of an interrupted `restic init`
                        remove(*files)
            if not (store / "config").exists():
                self._require_new(text_of(self._config.secret("place")))
                mirror.refill(self._config)
            self.open()
        except BackupError as exc:
            self._notebook.write("unmade", str(exc))
            raise

    def backup_words(self, tags: Sequence[str]) -> list[str]:
        """Return the first arguments of a `restic backup`."""
        return ["backup", "--json", f"--host={self._config.cluster}", f"--tag={','.join(tags)}"]

    def save_text(self, name: str, text: str | Path, tags: Sequence[str], seconds: float = inf) -> None:
        """Saves a text, or a file's content, as a snapshot."""
        words = [*self.backup_words(tags), "--stdin", f"--stdin-filename={name}"]
        content = text.encode() if isinstance(text, str) else text
        self.unblocked(lambda: self.restic.run(*words, stdin=content, seconds=seconds))

    def save_files(self, files: Sequence[Path], tags: Sequence[str], parent: str, errors: Path) -> str:
        """Save the files and return the snapshot's ID.

        If the snapshot lacks a file, forget it, since restic would keep it.
        """
        words = [*self.backup_words(tags), *([f"--parent={parent}"] if parent else []), *map(str, files)]
        try:
            output = self.unblocked(lambda: self.restic.run(*words, errors=errors))[0]
        except ResticError as exc:
            output = exc.output
            if not summary_of(output):
                raise
        summary = summary_of(output)
        if summary.get("total_files_processed") == len(files):
            return str(summary["snapshot_id"])
        self.exclusively("forget", str(summary["snapshot_id"]), harms_readers=False)
        message = "binary log files disappeared while they were archived"
        raise BackupError(message)

    def unblocked(self, attempt: Callable[[], T]) -> T:
        """Retries an operation that needs a shared lock until no exclusive lock blocks it."""
        deadline = time.monotonic() + _LOCK_SECONDS
        while True:
            try:
                return attempt()
            except ResticError as exc:
                if exc.status != LOCKED or time.monotonic() > deadline:
                    raise
            with suppress(TakenError), self._notebook.claim("tidy"):
                if self._remove_dead_locks():
                    continue
            time.sleep(3)

    def exclusively(self, *words: str, seconds: float = _LOCK_SECONDS, harms_readers: bool = True) -> str:
        """Run a command that needs the exclusive lock, waiting up to `seconds` for it. Return its output.

        With `harms_readers`, the command is refused while any agent holds the claim `reading`.
        """
        deadline = time.monotonic() + seconds
        while True:
            try:
                with self._notebook.claim("tidy") as is_ours:
                    # Checked after claiming: a reader claims and then waits for `tidy`, so one sees the
                    # other.
                    if harms_readers and is_claimed(self._notebook.read(), "reading"):
                        message = "a restore, a restore test or a search is reading the repository"
                        raise ResticError(message, LOCKED)
                    try:
                        return self.restic.run(*words, while_=is_ours)[0]
                    except ResticError as exc:
                        self._remove_dead_locks()
                        if exc.status != LOCKED or time.monotonic() > deadline:
                            raise
            except TakenError as exc:
                if time.monotonic() > deadline:
                    message = f"the agent of {exc} is removing old backups"
                    raise ResticError(message, LOCKED) from exc
            time.sleep(5)

    def remove_own_locks(self) -> None:
        """Remove the locks that killed restic processes of this host left.

        No other host can know that they ended.
        """
        if self.read("list", "locks", seconds=60).strip() and not self.owned().is_shared:
            self.restic.run("unlock", seconds=60)

    def _remove_dead_locks(self) -> bool:
        """Removes a stale exclusive lock; needs the claim `tidy`. Returns whether it found one.

        No live lock can exist beside an exclusive one, so all locks are then removed.
        """
        if not (is_shared := self.catalogue().is_shared):
            self.restic.run("unlock", seconds=60)
        locks = []
        for name in self.read("list", "locks", seconds=60).split():
            with suppress(ResticError):  # it is gone by now
                locks.append(json.loads(self.read("cat", "lock", name, seconds=60)))
        if is_shared and all(_age(lock) > _EXPIRY_SECONDS for lock in locks):
            self.restic.run("unlock", seconds=60)
        exclusive = [lock for lock in locks if lock.get("exclusive")]
        if is_shared or not exclusive or not all(map(_is_dead, exclusive)):
            return False
        log_line(f"removes the repository lock of a restic that was killed on {exclusive[0]['hostname']}")
        self.restic.run("unlock", "--remove-all", seconds=60)
        return True


class SourceRepository(Repository):
    """Another stack's repository, whose cluster may have another name."""

    def catalogue(self, wanted: str = "-") -> Catalogue:
        """Return the snapshots as any other reader gets them, even if this stack once wrote there."""
        return without_other_stacks(self._listed(), "") if wanted == "-" else self._listed()

    def owned(self, *, takes_over: bool = False) -> Catalogue:  # noqa: ARG002 -- as in the base class
        """Raise ForeignError, since nothing is written to another stack's repository."""
        message = "the repository of backup.restoreFrom is read-only"
        raise ForeignError(message)

    def _listed(self) -> Catalogue:
        """Return the snapshots of `backup.restoreFrom.clusterName`, or of the only cluster there."""
        listed, wanted = self.read("snapshots", "--json", seconds=60), self._config.source_cluster
        names = sorted(
            {
                snapshot["hostname"]
                for snapshot in json.loads(listed)
                if "full" in (snapshot.get("tags") or ())
            }
        )
        if not names:
            message = "the repository of backup.restoreFrom has no backup"
            raise BackupError(message)
        if wanted not in names and (wanted or len(names) > 1):
            message = (
                f"set backup.restoreFrom.clusterName to a cluster in that repository: {', '.join(names)}"
            )
            raise BackupError(message)
        return read_catalogue(listed, wanted or names[0])


def _age(lock: dict[str, Any]) -> float:
    return time.time() - datetime.fromisoformat(lock["time"]).timestamp()


def _is_dead(lock: dict[str, Any]) -> bool:
    """Return whether the lock is an agent's, and so stale. An operator's own restic is left alone."""
    host = lock.get("hostname", "")
    return host == socket.gethostname() or bool(_AGENT_HOST.fullmatch(host))


def summary_of(output: str) -> dict[str, Any]:
    """Return the last message of `restic backup --json`; empty if it saved no snapshot."""
    for line in reversed(output.splitlines()):
        with suppress(ValueError):
            if (message := json.loads(line)).get("snapshot_id"):
                return dict(message)
    return {}
