"""Keeps a copy (the mirror) of a directory repository on a second server, and refills a new one from it.

restic names each file by its SHA-256 and never changes it, so files are copied as they are, without the
password. Both directories have a REST server, from which the agent beside the other directory pulls.
`config` identifies a repository, and is copied last: a directory that has it is complete.

`place` names the repository's server and path, and changes when that server is replaced.
"""

import base64
import hashlib
import http.client
import json
import os
import re
import shutil
import ssl
from collections.abc import Iterable, Mapping
from contextlib import closing
from pathlib import Path
from urllib.parse import unquote, urlsplit

from .config import Config
from .errors import BackupError
from .health import GRACE_LOG, Health
from .schedule import Notes
from .system import log_line, note, now, output_of, remove, sync_directory, text_of

#: The service that pulls the mirror on a server without a member.
AGENT = "backup-mirror-agent"
#: A file in the mirror. Its text is the place that it follows, and its date the start of the last full round.
FOLLOWS = "mirror-of"
_DRAFT, _TROUBLE = "mirror-draft", "mirror.err"
#: In the order in which restic writes: a file refers only to files of the kinds before it.
_KINDS = ("keys", "data", "index", "snapshots")
_NAME = re.compile("[0-9a-f]{64}")
_POLL_SECONDS, _ANSWER_SECONDS, _ATTEMPTS, _FREE_PERCENT = 10, 30, 5, 5

#: The names of a repository's files, by kind.
Files = Mapping[str, frozenset[str]]


class _ChangedError(BackupError):
    """restic has changed the repository during a round, which has to begin again."""


class Remote:
    """A directory behind restic's REST server. All methods raise BackupError."""

    def __init__(self, address: Path, authority: Path) -> None:
        """Prepare the connection. address, authority: the secrets with restic's `rest:` URL and the CA."""
        url = urlsplit(text_of(address).removeprefix("rest:"))
        login = unquote(f"{url.username}:{url.password}").encode()
        self.name, self._headers = (
            url.hostname,
            {"Authorization": f"Basic {base64.b64encode(login).decode()}"},
        )
        trust = ssl.create_default_context(cafile=authority)
        self._connection = http.client.HTTPSConnection(
            url.hostname or "", url.port, timeout=_ANSWER_SECONDS, context=trust
        )

    def close(self) -> None:
        """Closes the connection."""
        self._connection.close()

    def get(self, path: str) -> bytes | None:
        """Return a file or a listing; None if there is none. restic's files have about 16 MiB at most."""
        try:
            self._connection.request("GET", f"/{path}", headers=self._headers)
            answer = self._connection.getresponse()
            content = answer.read()
        except (OSError, http.client.HTTPException) as exc:
            message = f"the service {self.name} does not answer: {exc}"
            raise BackupError(message) from exc
        if answer.status not in (200, 404):
            message = f"the service {self.name} answers {answer.status} {answer.reason} for /{path}"
            raise BackupError(message)
        return content if answer.status == 200 else None

    def files(self) -> Files:
        """List the files, the referring ones first, so that all which they refer to is listed too."""
        files = {kind: self._names(kind) for kind in reversed(_KINDS)}
        if self._names("index") != files["index"]:  # a prune may have moved data meanwhile
            message = f"the index behind {self.name} keeps changing"
            raise _ChangedError(message)
        return files

    def _names(self, kind: str) -> frozenset[str]:
        if (listing := self.get(f"{kind}/")) is None:
            message = f"the repository behind {self.name} has no directory `{kind}`"
            raise _ChangedError(message)
        return _finished(json.loads(listing) or ())


def _finished(names: Iterable[str]) -> frozenset[str]:
    """Return the names that are not those of unfinished uploads."""
    return frozenset(filter(_NAME.fullmatch, names))


def _path(directory: Path, kind: str, name: str) -> Path:
    return directory / kind / name[:2] / name if kind == "data" else directory / kind / name


def _files_in(directory: Path) -> Files:
    return {
        kind: _finished(name for _, _, names in os.walk(directory / kind) for name in names)
        for kind in _KINDS
    }


def refusal(own: Files, theirs: Files, *, is_same: bool, is_followed: bool) -> str:
    """Return why a complete mirror must stay as it is; empty if it may become equal to the repository.

    is_same: both have the same `config`. is_followed: it has been equal to the repository in that place.
    """
    if not is_same:
        return "it holds another repository"
    if emptied := [kind for kind in _KINDS if own[kind] and not theirs[kind]]:
        return f"the repository has lost its {' and '.join(emptied)}"
    if not is_followed and (more := own["snapshots"] - theirs["snapshots"]):
        return f"it has {len(more)} snapshots that the repository lacks"
    return ""


def _fetch(remote: Remote, wanted: Files, own: Files, directory: Path) -> None:
    """Add the missing files. Each is durable before any that refers to it."""
    for kind in (*_KINDS, "locks"):
        (directory / kind).mkdir(mode=0o700, exist_ok=True)
    for kind in _KINDS:
        for name in wanted[kind] - own[kind]:
            if (path := _path(directory, kind, name)).exists():  # both servers mount one network file system
                continue
            if (content := remote.get(f"{kind}/{name}")) is None:
                message = f"files keep disappearing behind {remote.name}"
                raise _ChangedError(message)
            if hashlib.sha256(content).hexdigest() != name:
                message = f"the file {path.relative_to(directory)} behind {remote.name} is damaged"
                raise BackupError(message)
            _write(directory, path, content)


def _write(directory: Path, path: Path, content: bytes) -> None:
    usage = shutil.disk_usage(directory)
    if (usage.free - len(content)) * 100 < _FREE_PERCENT * (usage.used + usage.free):
        message = f"less than {_FREE_PERCENT} % of the disk is free: make room there"
        raise BackupError(message)
    if not path.parent.exists():
        path.parent.mkdir(mode=0o700)
        sync_directory(path.parent.parent)
    with open(directory / _DRAFT, "wb", opener=lambda name, flags: os.open(name, flags, 0o600)) as draft:
        draft.write(content)
        draft.flush()
        os.fsync(draft.fileno())
    (directory / _DRAFT).replace(path)
    sync_directory(path.parent)


def _remote(config: Config, secret: str) -> closing[Remote]:
    return closing(Remote(config.secret(secret), config.secret(f"{secret}_authority")))


def follow(config: Config) -> float:
    """Make the mirror equal to the repository, or record why not. Return the seconds until the next round."""
    if not (config.spool / _TROUBLE).exists():
        # Docker does not sync a new volume's options, and does not start if a power cut empties them.
        output_of("sync", "--file-system", config.restic.parent)
        note(config.spool / _TROUBLE, "")
    trouble = ""
    for _ in range(_ATTEMPTS):
        try:
            with _remote(config, "repository") as remote:
                _follow(config, remote)
        except _ChangedError as exc:
            trouble = str(exc)
            continue
        except (BackupError, OSError) as exc:
            trouble = str(exc)
        else:
            trouble = ""
        break
    if trouble != text_of(config.spool / _TROUBLE):
        log_line(f"the mirror is not updated: {trouble}" if trouble else "the mirror is updated again")
        note(config.spool / _TROUBLE, trouble)
    return _POLL_SECONDS


def _follow(config: Config, remote: Remote) -> None:
    directory, place, began = config.mirror_dir, text_of(config.secret("place")), now()
    own, is_complete = _files_in(directory), (directory / "config").exists()
    if (identity := remote.get("config")) is None:
        if is_complete:
            message = "the repository is missing, so the mirror is the only copy"
            raise BackupError(message)
        return
    theirs, is_followed = remote.files(), text_of(directory / FOLLOWS) == place
    if remote.get("config") != identity:
        message = "the repository is being replaced"
        raise _ChangedError(message)
    is_same = is_complete and (directory / "config").read_bytes() == identity
    if is_complete and (why := refusal(own, theirs, is_same=is_same, is_followed=is_followed)):
        message = (
            f"it is left as it is, because {why}. Make it the repository with backup.to.server, or move its"
            " files away"
        )
        raise BackupError(message)
    _fetch(remote, theirs, own, directory)
    for kind in reversed(_KINDS):
        remove(*(_path(directory, kind, name) for name in own[kind] - theirs[kind]))
        if own[kind] - theirs[kind]:
            sync_directory(directory / kind)
    if not is_complete:
        _write(directory, directory / "config", identity)
    if not is_followed:
        note(directory / FOLLOWS, place, durably=True)
    os.utime(directory / FOLLOWS, (began, began))


def has_repository(config: Config) -> bool:
    """Return whether there is a complete mirror. Raises BackupError if that is unknown."""
    if not config.mirror:
        return False
    with _remote(config, "mirror_repository") as remote:
        return remote.get("config") is not None


def refill(config: Config) -> None:
    """Copy a complete mirror into the repository's directory, which has no `config`. Deletes nothing."""
    if not config.mirror:
        return
    with _remote(config, "mirror_repository") as remote:
        if (identity := remote.get("config")) is not None:
            log_line(f"fills the new repository from its mirror in {config.mirror}")
            _fetch(remote, remote.files(), _files_in(config.store_dir), config.store_dir)
            _write(config.store_dir, config.store_dir / "config", identity)
            log_line("the repository has all backups of its mirror")


def health(config: Config, notes: Notes) -> list[Health]:
    """Return the mirror's line, if the stack has one. Only the agent that pulls it knows its state."""
    if not config.mirror:
        return []
    if not config.mirror_dir.is_dir():
        return [Health("mirror", 0, "unknown", f"the agent beside {config.mirror} does not report")]
    marker, trouble = config.mirror_dir / FOLLOWS, text_of(config.spool / _TROUBLE)
    at = int(marker.stat().st_mtime) if text_of(marker) == text_of(config.secret("place")) != "" else 0
    state = "good" if abs(now() - at) < GRACE_LOG else "late" if at or "full" in notes else "none"
    trouble = trouble or ("it is still being copied" if state == "late" else "")
    return [Health("mirror", at, state, trouble and f"{config.mirror}: {trouble}")]
