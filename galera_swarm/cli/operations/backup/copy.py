"""Implements `galera-swarm backup-copy`: restic on this machine pulls a second copy of the backups.

The source is the stack's repository, and the target is the user's. So that a compromised server cannot harm
the copy, no server learns of the target or supplies a program. After each complete copy, a small snapshot
(the receipt) records its time and the source. `private` is a temporary directory for secrets.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from galera_swarm.cli.client.hosts import targets
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.backup import copy_source
from galera_swarm.cli.operations.backup.agents import Agent, ask_any, print_progress
from galera_swarm.cli.operations.backup.archiving import archive_now
from galera_swarm.cli.operations.backup.copy_plan import (
    ORIGIN,
    RECEIPT,
    Snapshot,
    catalogue_of,
    is_foreign,
    missing,
    to_copy,
    to_forget,
)
from galera_swarm.cli.operations.backup.copy_source import Source
from galera_swarm.cli.operations.backup.listing import moment, shown
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable, without_secrets
from galera_swarm.services.backup.backup_agent.catalogue import Keep
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.restic import MISSING, WRONG_PASSWORD
from galera_swarm.services.backup.backup_agent.windows import reaches
from galera_swarm.settings.model.backup import Backup
from galera_swarm.workstation.errors import PartlyDoneError
from providers.ssh import SshError, connect

_PASSWORDS = ("RESTIC_PASSWORD", "RESTIC_PASSWORD_FILE", "RESTIC_PASSWORD_COMMAND")
_IDS_AT_ONCE, _ROUNDS = 500, 3


class ResticError(OperationError):
    """restic has failed with the exit status `status`."""

    def __init__(self, message: str, status: int) -> None:
        super().__init__(message)
        self.status = status


class Copier:
    """Runs restic on two repositories. password: the source's; the target's is in the environment."""

    def __init__(self, restic: str, source: Source, password: str, target: str, private: Path) -> None:
        for name, text in {"source": source.repository, "password": password, "target": target}.items():
            (private / name).write_text(text)
        self._restic, self._source, self._private = restic, source, private
        self.refused: list[str] = []
        """The snapshots that `copy` has left out for their dates."""
        self._environment = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("RESTIC_REPOSITORY", "RESTIC_FROM_"))
        }

    def _run(self, repository: str, *args: str, joint: bool = False, is_shown: bool = False) -> str:
        """Run restic on `repository` ("source" or "target"), and return its output.

        joint: restic also opens the source. is_shown: its progress goes to the terminal.
        """
        private, environment = self._private, dict(self._environment)
        command = [self._restic, f"--repository-file={private / repository}", "--retry-lock=30m", *args]
        if joint:
            command += [
                f"--from-repository-file={private}/source",
                f"--from-password-file={private}/password",
            ]
        if repository == "source":
            environment |= dict.fromkeys(_PASSWORDS, "") | {"RESTIC_PASSWORD_FILE": str(private / "password")}
        if joint or repository == "source":
            command += self._source.options
            environment |= self._source.environment
        with (
            subprocess.Popen(
                command,
                env={name: value for name, value in environment.items() if value},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=(errors := tempfile.TemporaryFile(dir=private)),
                text=True,
                errors="replace",
            ) as process,
            errors,
        ):
            output = ""
            for line in process.stdout or ():
                output += line
                if is_shown and line.startswith(("[", "snapshot")):
                    print_progress(line.strip())
            if status := process.wait():
                errors.seek(0)
                reason = without_secrets(errors.read().decode(errors="replace"))[-400:]
                if status == WRONG_PASSWORD and repository == "target":
                    reason = "the copy has another password; name a file with it in RESTIC_PASSWORD_FILE"
                if args[0] == "init" and "already contains" in reason:
                    reason = (
                        "the target has files but no `config`: bring that file back, or choose another --to."
                        " If it has only `keys`, its creation was interrupted: delete them"
                    )
                raise ResticError(printable(f"`restic {args[0]}` failed: {reason}"), status)
        return output

    def _snapshots(self, repository: str) -> list[Snapshot]:
        return list(json.loads(self._run(repository, "snapshots", "--json", "--no-lock")))

    def _target(self, *, may_create: bool = True) -> list[Snapshot]:
        try:
            self._run("target", "unlock")  # only the locks of a run that was killed
        except ResticError as exc:
            if exc.status != MISSING:
                raise
            if not may_create:
                message = (
                    "there is no repository at the target, and this may not be the stack's first copy: is its"
                    " disk mounted? Nothing was copied; add --create to start another copy there"
                )
                raise OperationError(message) from exc
            print_progress("there is no repository at the target: creating one")
            self._run("target", "init", "--copy-chunker-params", joint=True)
        return self._snapshots("target")

    def copy(self, cluster: str, keep: Keep, *, may_create: bool = True) -> int:
        """Copy the snapshots, and return the time up to which the copy can be restored.

        Raises OperationError.
        """
        begun, source = int(time.time()), self._snapshots("source")
        if not catalogue_of(source, cluster).backups:
            message = "the stack's repository has no backup; the copy was not changed"
            raise OperationError(message)
        origin = json.loads(self._run("source", "cat", "config", "--no-lock"))["id"]
        copy = self._target(may_create=may_create)
        if is_foreign(source, copy, cluster, origin):
            message = (
                f"the target holds backups of a cluster named {cluster} from another repository: another"
                " stack's, or an earlier backup.to. Nothing was changed; keep it, and choose a new --to"
            )
            raise OperationError(message)
        copy = self._transfer(source, copy, cluster, keep)
        print_progress("checking the copy")
        self._run("target", "check", "--read-data-subset=2%")
        tags = f"--tag={RECEIPT}={begun},{ORIGIN}={origin}"
        receipt = (f"--stdin-filename={RECEIPT}", f"--host={cluster}", tags)
        self._run("target", "backup", *receipt, "--stdin-from-command", "--", "echo", str(begun))
        if gone := sorted(to_forget(self._snapshots("target"), cluster, keep, begun)):
            print_progress(f"removing {len(gone)} expired snapshots from the copy")
            for ids in _portions(gone):
                self._run("target", "forget", *ids)
            self._run("target", "prune")
        catalogue = catalogue_of([snapshot for snapshot in copy if snapshot["id"] not in gone], cluster)
        if until := max((reach.restorable for reach in reaches(catalogue).values()), default=0):
            return until
        message = "the copy has no backup that can be restored; see `galera-swarm backups`"
        raise OperationError(message)

    def _transfer(
        self, source: Sequence[Snapshot], copy: list[Snapshot], cluster: str, keep: Keep
    ) -> list[Snapshot]:
        """Copy the wanted snapshots, and return the target's snapshots afterwards.

        This may take several rounds, since an agent may replace the newest log before restic has copied it.
        """
        for _ in range(_ROUNDS):
            wanted, self.refused = to_copy(source, copy, cluster, keep, int(time.time()))
            print_progress(f"copying {len(wanted)} new snapshots")
            for ids in _portions(wanted):
                self._run("target", "copy", *ids, joint=True, is_shown=True)
            copy = self._snapshots("target")
            if not any(snapshot["id"] in wanted for snapshot in missing(source, copy, cluster)):
                return copy
            source = self._snapshots("source")
        message = "some snapshots did not arrive in the copy, and nothing was removed there; run it again"
        raise OperationError(message)


def _portions(ids: Sequence[str]) -> Iterator[Sequence[str]]:
    return (ids[start : start + _IDS_AT_ONCE] for start in range(0, len(ids), _IDS_AT_ONCE))


def find_restic(image: str, private: Path) -> str:
    """Return this machine's restic, or else the one in restic's image. Raises OperationError."""
    if found := shutil.which("restic"):
        return found
    if sys.platform == "linux" and shutil.which("docker"):
        command = ["docker", "run", "--rm", "--network=none", "--entrypoint=/bin/sh", image]
        with (private / "restic").open("wb") as program:
            done = subprocess.run([*command, "-c", 'cat "$(command -v restic)"'], stdout=program, check=False)
        if done.returncode == 0:
            (private / "restic").chmod(0o700)
            return str(private / "restic")
    message = "backup-copy needs restic 0.17 or newer on this machine: https://restic.net"
    raise OperationError(message)


@contextmanager
def _source(
    outputs: Outputs, agents: list[Agent], section: Backup, target: str, private: Path
) -> Iterator[Source]:
    if outputs["backup"]["kind"] == "s3":
        yield copy_source.bucket(section.to, target, private)
        return
    server = outputs["backup"]["place"].partition(":")[0]
    agent = next((agent for agent in agents if agent.server == server), agents[0])
    with (
        connect(targets(outputs)[server], deadline_seconds=20) as session,
        copy_source.directory(session, agent.session, agent.service) as source,
    ):
        yield source


def copy_backups(
    outputs: Outputs,
    agents: list[Agent],
    section: Backup,
    password: str,
    target: str,
    *,
    may_create: bool = False,
) -> None:
    """Copy the stack's backups to `target`.

    section: the stack's `backup` settings. password: of its repository. Raises OperationError.
    """
    if not any(map(os.environ.get, _PASSWORDS)):
        message = (
            "the copy needs a password of its own, which no server knows: name a file with it in"
            " RESTIC_PASSWORD_FILE, and store it elsewhere too"
        )
        raise OperationError(message)
    # The agents record each copy. If none answers, an earlier copy cannot be ruled out.
    with suppress(OperationError):
        may_create = may_create or "\ncopied\t" not in f"\n{ask_any(agents, 'notebook')}"
    with tempfile.TemporaryDirectory() as directory:
        private = Path(directory)
        restic = find_restic(section.image, private)
        try:
            unarchived = archive_now(agents)
        except OperationError as exc:  # a bucket can be copied without any server
            unarchived = f"it is not known whether the newest writes are archived: {exc}"
        try:
            with _source(outputs, agents, section, target, private) as source:
                copier = Copier(restic, source, password, target, private)
                until = copier.copy(
                    str(outputs["database"]["clusterName"]),
                    Keep(**section.keep.model_dump()),
                    may_create=may_create,
                )
        except (BackupError, SshError) as exc:
            raise OperationError(printable(str(exc))) from exc
    _conclude(agents, until, unarchived, copier.refused)


def _conclude(agents: list[Agent], until: int, unarchived: str, refused: Sequence[str]) -> None:
    """Record the copy for `status`, and report it. Raises PartlyDoneError."""
    lacking = [unarchived] if unarchived else []
    if refused:
        lacking.append(
            "these snapshots are not copied, because they claim to predate the last copy or to be from the"
            f" future, as forged ones do: {' '.join(snapshot_id[:8] for snapshot_id in refused)}"
        )
    try:
        ask_any(agents, "copied", str(until))
    except OperationError as exc:
        lacking.append(f"`galera-swarm status` will not show this copy: {exc}")
    done = f"the copy can be restored up to {shown(moment(str(until)))} UTC"
    if lacking:
        raise PartlyDoneError(done, lacking)
    print_progress(done)
