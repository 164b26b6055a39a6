"""Backs up and restores WordPress's uploads, in the service `backup-uploads` on the server with the volume.

The service reports through the notebook, the agents' shared table: `uploads` has the last backup's time and
`_subject`, `nouploads` the last error, and `lostuploads` the backups of a lost volume. The members' agents
judge its health and remove its old backups.
"""

import hashlib
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import suppress

from .agent import Agent
from .clocks import RUNBOOK, TOLERANCE, is_future
from .config import Config
from .errors import OMITTED, BackupError
from .health import free_space
from .repository import SourceRepository, summary_of
from .restic import ResticError, end
from .schedule import Notes, clock_offsets, latest_due
from .sql import SqlError
from .system import locked, log_line, new_id, note, now, output_of, text_of
from .upload_catalogue import Uploads, last_states
from .upload_files import CutOffError, Unpacked, unpack

#: The file with the volume's IDs. It is not hidden, so that `rm -r *` makes the volume a new volume too.
MARKER = "galera-swarm-volume.txt"
_POLL_SECONDS, _RETRY_SECONDS = 15, 30


def poll(agent: Agent) -> float:
    """Takes a backup if it is due. Returns the seconds until the next check."""
    config, began = agent.config, time.monotonic()
    with locked(config.spool / "uploads"):
        notes = agent.notebook.read()
        if "uploads" not in notes:
            agent.notebook.write("uploads", "0")
        has_repository = notes["place"].text == text_of(config.secret("place"))
        if (
            not has_repository
            or _is_unused(config)
            or not is_due(notes, _subject(config), config.schedule, now())
        ):
            return _POLL_SECONDS
        try:
            _take(agent)
        except (BackupError, OSError) as exc:
            log_line(f"the backup of the uploads failed: {exc}")
            return max(_RETRY_SECONDS, time.monotonic() - began)
    return _POLL_SECONDS


def is_due(notes: Notes, subject: str, schedule: str, at: int) -> bool:
    """Return whether a backup is due at the time `at`.

    The last backup's time is taken from the row's text, since other agents redate a row from the future.
    """
    last = notes["uploads"]
    is_old = last.number < latest_due(at, schedule) or is_future(last.number, at)
    return is_old or last.reason != subject or "nouploads" in notes


def _is_unused(config: Config) -> bool:
    """Return whether WordPress has not used the volume yet.

    Docker fills it from the image only while it is empty, so WordPress goes first.
    """
    return config.uploads_dir.stat().st_uid == 0 and not any(config.uploads_dir.iterdir())


def _require_site(config: Config) -> None:
    if _is_unused(config):
        message = "WordPress has not started on this volume yet: run `galera-swarm up` first"
        raise BackupError(message)


def take(agent: Agent) -> None:
    """Takes a backup now."""
    _require_site(agent.config)
    with locked(agent.config.spool / "uploads"):
        _take(agent)


def _take(agent: Agent) -> None:
    config, notebook = agent.config, agent.notebook
    try:
        if not (volumes := _volumes(config)):
            _mark(config, volumes := frozenset([new_id()]))
        subject, earlier = _subject(config), agent.repository.owned().uploads
        if lost := [backup.id[:8] for backup in last_states(earlier) if not backup.volumes <= volumes]:
            notebook.write("lostuploads", " ".join(lost))
        else:
            notebook.delete("lostuploads")
        snapshot = _save(agent, volumes, earlier)
    except (BackupError, OSError) as exc:
        notebook.write("nouploads", str(exc))
        raise
    notebook.write("uploads", f"{now()} {subject}", instead_of="nouploads")
    log_line(f"the uploads are in backup {snapshot[:8]}")


def _save(agent: Agent, volumes: frozenset[str], earlier: Sequence[Uploads]) -> str:
    """Save the uploads, and return the snapshot's ID."""
    config, repository, shortage = agent.config, agent.repository, _shortage(agent)
    number = max((backup.number for backup in earlier), default=0) + 1
    tags = ["uploads", f"number={number}", f"volumes={'+'.join(sorted(volumes))}", f"keep={config.keep}"]
    words = [*repository.backup_words(tags), f"--exclude={config.uploads_dir / MARKER}"]
    if shortage():
        raise BackupError(shortage())
    if _clocks_agree(agent):
        repository.remove_own_locks()
    try:
        with agent.reading():  # a cleanup would fail on this backup's lock
            output, _ = repository.unblocked(
                lambda: repository.restic.run(
                    *words,
                    str(config.uploads_dir),
                    seconds=config.stream_seconds,
                    while_=lambda: not shortage(),
                )
            )
    except ResticError as exc:
        if partial := summary_of(exc.output):  # restic keeps a snapshot that lacks unreadable files
            repository.exclusively("forget", partial["snapshot_id"], harms_readers=False)
        raise BackupError(shortage() or str(exc)) from exc
    return str(summary_of(output)["snapshot_id"])


def _clocks_agree(agent: Agent) -> bool:
    """Return whether this clock agrees with the members'.

    Locks expire by the clock, and cleanups only compare the members' clocks.
    """
    agreeing = [abs(offset) <= TOLERANCE for offset in clock_offsets(agent.cluster.standings()).values()]
    if agreeing and not any(agreeing):
        message = f"the clock of the server with the uploads differs from the members' clocks: see {RUNBOOK}"
        raise BackupError(message)
    return all(agreeing)


def _shortage(agent: Agent) -> Callable[[], str]:
    """Return a function that reports whether the repository's disk is nearly full.

    The rest is for the binary log.
    """
    again, advice = 0.0, ""

    def read() -> str:
        nonlocal again, advice
        if time.monotonic() >= again:
            with suppress(SqlError):
                advice = free_space(agent.notebook.read(), now())[1]
            again = time.monotonic() + 10
        return advice

    return read


def _volumes(config: Config) -> frozenset[str]:
    """Return the volume IDs in the marker; none for a new volume.

    The site can replace the file, so nothing but IDs is taken from it.
    """
    marker = config.uploads_dir / MARKER
    text = text_of(marker) if marker.is_file() else ""
    return frozenset(re.findall(r"^volume ([0-9a-f]{8})$", text, re.MULTILINE))


def _mark(config: Config, volumes: frozenset[str]) -> None:
    lines = [
        "The backups recognise this volume by this file.",
        *(f"volume {volume}" for volume in sorted(volumes)),
    ]
    note(config.uploads_dir / MARKER, "\n".join(lines), durably=True)


def _subject(config: Config) -> str:
    """Return a text that changes with the volume or the repository, which makes a backup due."""
    parts = [*sorted(_volumes(config)), text_of(config.secret("place")), config.switch]
    return hashlib.sha256(" ".join(parts).encode()).hexdigest()[:16]


def chosen(backups: Sequence[Uploads], wanted: str, until: str) -> list[Uploads]:
    """Return the backups to restore. wanted: the start of an ID. until: a Unix time. Either may be `-`."""
    found = [backup for backup in backups if until == "-" or backup.at <= int(until)]
    found = (
        last_states(found) if wanted == "-" else [backup for backup in found if backup.id.startswith(wanted)]
    )
    if not found or (wanted != "-" and len(found) > 1):
        which = f" with the ID {wanted}" if wanted != "-" else " from before that moment" * (until != "-")
        message = f"the repository has no backup of the uploads{which}; see `galera-swarm backups`"
        raise BackupError(message)
    return found


def restore(agent: Agent, wanted: str, until: str) -> None:
    """Adds the files that the volume lacks. It replaces and deletes nothing, so it can be repeated."""
    config = agent.config
    _require_site(config)
    with locked(config.spool / "uploads"):
        with agent.reading():
            backups = agent.repository.catalogue().uploads
            restored = chosen(backups, wanted, until)
            for backup in restored:
                at = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(backup.at))
                log_line(f"restores the uploads of {at} UTC, from backup {backup.id[:8]}")
                _report(backup, _fetch(agent, backup))
        output_of("sync", "--file-system", config.uploads_dir)
        own = _volumes(config)
        regained = frozenset().union(
            *(backup.volumes for backup in last_states(backups) if backup in restored)
        )
        if regained <= own:
            return
        _mark(config, regained.union(own or [new_id()]))
        if not isinstance(agent.repository, SourceRepository):
            with suppress(BackupError):  # `poll` tries again, and `status` shows why it fails
                _take(agent)


def _fetch(agent: Agent, backup: Uploads) -> Unpacked:
    directory, restic = agent.config.uploads_dir, agent.repository.restic
    words = ["dump", "--no-lock", "--quiet", "--archive=tar", f"{backup.id}:{directory}", "/"]
    with tempfile.TemporaryFile() as errors:
        process, found = restic.start(words, stdout=subprocess.PIPE, stderr=errors), None
        try:
            with suppress(CutOffError):  # restic knows why
                found = process.stdout and unpack(process.stdout, directory, f".from-{backup.id[:8]}")
            process.communicate()
        finally:
            end(process)
        if process.returncode or not found:
            errors.seek(0)
            raise restic.fault(process.returncode, errors.read().decode(errors="replace"))
    if found.size < backup.size:  # restic before 0.19 silently skips a directory that it cannot read
        message = (
            f"backup {backup.id[:8]} is damaged: only {found.size} of {backup.size} bytes could be read."
            " Restore another backup with --backup"
        )
        raise BackupError(message)
    return found


def _report(backup: Uploads, found: Unpacked) -> None:
    log_line(f"{found.added} files were added, and {found.present} were already there")
    if found.differing:
        log_line(
            f"{OMITTED}{len(found.differing)} files differ from the backup and were kept:"
            f" {', '.join(ascii(name) for name in found.differing)}. Where a file was in the way,"
            f" the backup's version is beside it, with .from-{backup.id[:8]} in its name"
        )
