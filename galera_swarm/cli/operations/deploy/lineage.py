"""Decides whether a local Pulumi state is up to date with the copy on the servers, newer, or outdated.

Commands that change a stack store a copy of the state on its servers, and check it first, so that nobody
deploys from an outdated state. Each copy has a `Version`, with the fingerprint of its state.

A state in a directory keeps a history of its fingerprints. It is up to date if the copy's fingerprint is
among them, even if plain Pulumi or a killed run has changed it since. A state in a shared backend is up to
date if the copy came from that backend. A run that begins to change the stack replaces the copy's fingerprint
with a random token, which outdates every other state.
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

from galera_swarm.cli.client.state_file import state_directory
from galera_swarm.cli.operations.deploy.engine_run import NEW_STATE, EngineStack
from galera_swarm.workstation.checkout import PROJECT, stack_config
from galera_swarm.workstation.environment import backend_in_use
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.stack_endpoint import key_files_of, ssh_key_file_of
from providers.lock.plain_run import PLAINLY
from providers.lock.servers import stack_outputs

FORMAT = 1
#: How many earlier fingerprints a history or a version keeps.
REMEMBERED = 50


@dataclass(frozen=True, kw_only=True)
class Version:
    """The description of a copy. It holds no secret.

    born: when the stack was created; after `down` and `up` it is another stack.
    at: when this version was made, in milliseconds since 1970; always above every earlier version's.
    copied: `at` of the stored state. It is below `at` while a run has not yet stored its result.
    earlier: the fingerprints of the copies so far. written: when Pulumi last wrote that state.
    backend: the shared backend that the state is in; empty for a directory.
    stack_file: the digest of the stack file; empty until the copy is everywhere that it belongs.
    by: who ran the command, as USER@HOST.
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
        """Return whether `pulumi` was run directly and changed the stack since the copy.

        `written` is then the time at which that run began.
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
    except ValueError, KeyError, TypeError:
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
        """Return a digest of the state that an unchanged `up` or re-encrypted secrets do not alter."""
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
        """Return the backend as in `Version`, without options and credentials, which vary by user."""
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
            # A plain run keeps the fingerprint, so `recover-state` also puts that version's `at` in the
            # history.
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
        """Return whether any stack's history has the fingerprint, since no two stacks share one.

        A rename of the stack or of its project leaves the history under the former name.
        """
        files = self._history.parents[1].glob("*/*") if self._history else ()
        return any(fingerprint in file.read_text().split() for file in files if file.suffix != ".new")

    def _remembered(self) -> list[str]:
        return self._history.read_text().split() if self._history and self._history.exists() else []

    @property
    def _history(self) -> Path | None:
        """Return the file with this state's fingerprints; None for a shared backend."""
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
    """Return the SSH key files that the stack file names or implies, to try if the recorded key fails."""
    file, generated = stack_config(name), f".secrets/{name.rpartition('/')[2]}"
    named = [*key_files_of(file), ssh_key_file_of(file), f"{generated}/ssh_ed25519", f"{generated}/ssh_rsa"]
    return list(dict.fromkeys(filter(None, named)))


def refuse_outdated(state: LocalState, latest: Version | None) -> None:
    """Raise ToolError if the servers have a copy with changes that the state lacks."""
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
