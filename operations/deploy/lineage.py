"""Decides whether a local Pulumi state is up to date with the copy on the servers, newer, or outdated.

Each copy has a `Version`, with the fingerprint of its state. A state in a directory keeps a list of the
fingerprints that it has had, and is up to date if the servers' is among them: it may have moved on since,
through plain Pulumi or a killed run. A state in a shared backend is up to date if the copy came from there.
A run that begins to change the stack replaces the fingerprint with a random token, which outdates every
other state.
"""

import hashlib
import json
import os
import re
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, fields
from datetime import datetime
from pathlib import Path
from typing import Any

from client.state_file import state_directory
from operations.deploy.engine_run import NEW_STATE, EngineStack
from providers.lock.plain_run import PLAINLY
from providers.lock.servers import stack_outputs
from tools.checkout import PROJECT, stack_config
from tools.environment import backend_in_use
from tools.errors import ToolError
from tools.stack_endpoint import key_files_of, ssh_key_file_of

FORMAT = 1
REMEMBERED = 50


@dataclass(frozen=True, kw_only=True)
class Version:
    """The description of a copy. It holds no secret.

    born: when the stack was created; after `down` and `up` it is another stack.
    at: milliseconds since 1970, and above every earlier version's. copied: `at` of the copy itself, which is
        earlier while a run has begun to change the stack and has not stored its result.
    earlier: the fingerprints before this. written: when Pulumi last wrote that state.
    backend: the shared backend that the state is in; empty for a directory.
    stack_file: the digest of the stack file; empty until the copy is everywhere that it belongs.
    """

    born: str
    at: int
    copied: int
    fingerprint: str
    earlier: Sequence[str]
    written: float
    backend: str
    stack_file: str
    by: str

    @property
    def text(self) -> str:
        return json.dumps({"format": FORMAT, **asdict(self)})

    @property
    def order(self) -> tuple[str, int]:
        return self.born, self.at

    @property
    def is_plain(self) -> bool:
        """Return whether plain Pulumi has changed the stack since the copy.

        `written` is when that run began.
        """
        return self.by.endswith(PLAINLY)

    def __str__(self) -> str:
        return f"{self.by} at {time.strftime('%Y-%m-%d %H:%M:%S UTC', time.gmtime(self.at / 1000))}"


def parse_version(text: str) -> Version | None:
    """Parse a version; None if it is missing or damaged. Raises ToolError for a later release's format."""
    try:
        found = json.loads(text)
        if found["format"] > FORMAT:
            message = "a newer release of galera-swarm has deployed this stack"
            raise ToolError(message, "git pull, or galera-swarm update")
        return Version(**{field.name: found[field.name] for field in fields(Version)})
    except (ValueError, KeyError, TypeError):
        return None


def newest(versions: Iterable[Version | None]) -> Version | None:
    return max(filter(None, versions), key=lambda version: version.order, default=None)


def after(version: Version | None) -> int:
    """Return the time (`at`) of the next version, which is later even if this machine's clock is behind."""
    return max(time.time_ns() // 10**6, version.at + 1 if version else 0)


@dataclass(frozen=True)
class LocalState:
    """A stack's state as `pulumi stack export` has it under `deployment`, and where it is kept."""

    stack: str
    deployment: Mapping[str, Any]
    environment: Mapping[str, str]

    @property
    def resources(self) -> Sequence[Mapping[str, Any]]:
        return self.deployment.get("resources") or ()

    @property
    def fingerprint(self) -> str:
        """Return a digest that survives an unchanged `up`, and export and import, which may re-encrypt
        secrets.
        """
        resources = sorted(
            json.dumps(
                [resource["urn"], resource.get("id"), resource.get("modified"), bool(resource.get("delete"))]
            )
            for resource in self._managed
        )
        outputs = re.sub(
            r'"ciphertext": "[^"]*"', "", json.dumps(stack_outputs(self.deployment), sort_keys=True)
        )
        rest = [
            len(self.deployment.get("pending_operations") or ()),
            self.deployment.get("secrets_providers"),
        ]
        return _digest(json.dumps([resources, outputs, rest], sort_keys=True).encode())

    @property
    def born(self) -> str:
        return next(
            (
                resource.get("created", "")
                for resource in self.resources
                if resource["type"] == "pulumi:pulumi:Stack"
            ),
            "",
        )

    @property
    def written(self) -> float:
        moment = (self.deployment.get("manifest") or {}).get("time")
        return datetime.fromisoformat(moment).timestamp() if moment else 0.0

    @property
    def backend(self) -> str:
        """Return the backend as in `Version`, without the URL's options and credentials, which differ between
        users.
        """
        url = "" if self._history else backend_in_use(self.environment).partition("?")[0].rstrip("/")
        return re.sub(r"(?<=://)[^/]*@", "", url)

    @property
    def stack_file(self) -> str:
        file = stack_config(self.stack)
        return _digest(file.read_bytes() if file.exists() else b"")

    def is_copied_as(self, version: Version | None) -> bool:
        """Return whether that copy needs no renewal."""
        own = (self.fingerprint, self.backend, self.stack_file)
        return version is not None and own == (version.fingerprint, version.backend, version.stack_file)

    def is_outdated_by(self, version: Version | None) -> bool:
        """Return whether the copy has changes that this state lacks."""
        if version is None or version.born < self.born:
            return False
        if version.fingerprint == self.fingerprint:
            return version.is_plain and self.written < version.written and not self._has_had(str(version.at))
        if version.born > self.born or (
            self.fingerprint in version.earlier and self.written < version.written
        ):
            return True
        if self.backend:
            return version.backend != self.backend
        return not self._has_had(version.fingerprint)

    def is_included_in(self, version: Version) -> bool:
        """Return whether that copy descends from this state, or is of a stack that was created later."""
        return self.born < version.born or self.fingerprint in version.earlier

    def remember(self, fingerprint: str) -> None:
        """Record that this state includes everything of that version."""
        if self._history and fingerprint not in (known := self._remembered()):
            self._history.parent.mkdir(parents=True, exist_ok=True)
            unfinished = self._history.with_name(f"{self._history.name}.new")
            unfinished.write_text("\n".join([*known[-REMEMBERED:], fingerprint]))
            unfinished.replace(self._history)

    def _has_had(self, fingerprint: str) -> bool:
        """Search under any name, since the stack may have been renamed. No two stacks share a fingerprint."""
        files = self._history.parent.glob("*") if self._history else ()
        return any(fingerprint in file.read_text().split() for file in files if file.suffix != ".new")

    def _remembered(self) -> list[str]:
        return self._history.read_text().split() if self._history and self._history.exists() else []

    @property
    def _history(self) -> Path | None:
        directory = state_directory(backend_in_use(self.environment))
        return directory and directory.parent / "lineage" / PROJECT / self.stack.rpartition("/")[2]

    @property
    def _managed(self) -> list[Mapping[str, Any]]:
        """Return the resources without the stack's reference to itself, which each run reads again."""
        return [resource for resource in self.resources if not resource["type"].startswith("pulumi:pulumi:")]


def _digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:16]


def local_state(stack: EngineStack) -> LocalState:
    """Return the stack's state as it is now. Raises ToolError."""
    return LocalState(stack.name, stack.deployment(), stack.environment)


def other_keys(name: str) -> list[str]:
    """Return the key files that the stack file names or implies."""
    file, generated = stack_config(name), f".secrets/{name.rpartition('/')[2]}"
    named = [*key_files_of(file), ssh_key_file_of(file), f"{generated}/ssh_ed25519", f"{generated}/ssh_rsa"]
    return list(dict.fromkeys(filter(None, named)))


def refuse_outdated(state: LocalState, latest: Version | None) -> None:
    """Raises ToolError if the servers have a copy with changes that the state lacks."""
    if latest is None or not state.is_outdated_by(latest) or os.environ.get(NEW_STATE) == state.stack:
        return
    message = f"this state of stack {state.stack} is outdated: the stack was changed by {latest}"
    remedy = f"galera-swarm recover-state --stack {state.stack}"
    if latest.is_plain:
        remedy = f"run `galera-swarm up` there, which renews the copy; then here: {remedy}"
    elif latest.at != latest.copied:
        message += ", in a run that was interrupted"
        remedy = f"run it again there; if that workstation is lost: {remedy}"
    elif latest.backend:
        remedy = f"export GALERA_SWARM_BACKEND={latest.backend}, with your options for it; or {remedy}"
    raise ToolError(message, remedy)
