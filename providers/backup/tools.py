"""Installs restic and Python in a volume of a server, and creates a local repository's directory.

The agents run in the database's image, which has mariadb-backup but neither of these two. So both are copied
out of their own images.
"""

import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import ReadResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.python_copy import copy_python
from providers.ssh import SshError, SshInputs, Target, connect
from providers.stateless import RepeatedProvider, gone
from providers.swarm.pinned_image import PULL_SECONDS

#: Seconds for a server to answer: normally, and in a refresh, when it may be down.
PATIENCE_SECONDS, REFRESH_SECONDS = 60.0, 8.0

_INSPECT = """root=$(docker info -f '{{{{.DockerRootDir}}}}') && [ -n "$root" ] || exit 1
[ -s "$root"/volumes/{volume}/_data/{program} ] || echo missing"""

# Replaced by a rename, so that a running restic keeps the file that it was started from.
_COPY = (
    'cp "$(command -v restic)" /tools/.restic && chmod 0755 /tools/.restic'
    " && sync /tools/.restic && mv /tools/.restic /tools/restic"
)


@dataclass(frozen=True, kw_only=True)
class BackupToolsArgs:
    """The server and the tools to install on it.

    server_id: a new server has no tools yet. image: restic's image. volume: where the tools go.

    directory: the repository's directory if it is on this server, else empty. source: likewise for
    `backup.restoreFrom`.
    """

    ssh: SshInputs
    server_id: pulumi.Input[str]
    image: pulumi.Input[str]
    python_image: pulumi.Input[str]
    volume: str
    directory: str = ""
    source: str | None = None


class BackupToolsProvider(RepeatedProvider):
    """Copies the tools again when an image or the server changes. Never removes a directory."""

    ID: ClassVar = "tools-{volume}"
    INPUTS: ClassVar = inputs_of(BackupToolsArgs)
    COMPARED: ClassVar = all_but(INPUTS, "ssh")

    def apply(self, props: dict[str, Any]) -> None:
        """Install the tools. Raises SshError with Docker's message if an image cannot be pulled."""
        _install(props)

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report the tools as gone if their volume lacks them, as on a new data disk."""
        try:
            return gone() if is_missing(props, "restic") else self.found(id_, props)
        except SshError as exc:
            return self.unseen(id_, props, exc)


class BackupTools(ResourceOf[BackupToolsArgs], module="backup", name="BackupTools"):
    """The tools that a server needs before a backup agent starts there."""

    PROVIDER = BackupToolsProvider


def is_missing(props: Mapping[str, Any], program: str) -> bool:
    """Return whether the resource's volume lacks the program. Raises SshError."""
    command = _INSPECT.format(volume=shlex.quote(props["volume"]), program=program)
    with connect(Target.from_inputs(props["ssh"]), deadline_seconds=REFRESH_SECONDS) as server:
        return bool(server.must(command, doing=f"looking for {program} in its volume"))


def copy_commands(volume: str, image: str, python_image: str) -> list[list[str]]:
    """Return the docker commands that fill the volume."""
    return [[*_run(volume), "--entrypoint=/bin/sh", image, "-c", _COPY], python_command(volume, python_image)]


def python_command(volume: str, image: str) -> list[str]:
    """Return the docker command that copies an image's Python into the volume."""
    return [*_run(volume), *copy_python(image, "/tools")]


def _run(volume: str) -> list[str]:
    return ["docker", "run", "--rm", "--network=none", f"--volume={volume}:/tools"]


def _install(props: Mapping[str, Any]) -> None:
    with connect(Target.from_inputs(props["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
        for command in copy_commands(props["volume"], props["image"], props["python_image"]):
            server.must(
                shlex.join(command), doing="copying the programs for backups", timeout_seconds=PULL_SECONDS
            )
        for directory in filter(None, (props.get("directory"), props.get("source"))):
            path = shlex.quote(str(directory))
            # An existing directory keeps its permissions, since others may use it.
            server.must(f"mkdir -p -m 0700 {path}", doing="making the directory for backups")
