"""Installs the portable Python in a volume of a server, for the member's supervisor.

The copy stays on the server, so a member starts without a registry or a manager.
"""

import shlex
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import ReadResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.backup.tools import PATIENCE_SECONDS, is_missing, python_command
from providers.ssh import SshError, SshInputs, Target, connect
from providers.stateless import RepeatedProvider, gone
from providers.swarm.pinned_image import PULL_SECONDS


@dataclass(frozen=True, kw_only=True)
class PythonVolumeArgs:
    """node_id: changes when Docker starts afresh on the server. image: has the Python to copy."""

    ssh: SshInputs
    node_id: pulumi.Input[str]
    image: pulumi.Input[str]
    volume: str


class PythonVolumeProvider(RepeatedProvider):
    """Copies Python again when the image or the node changes. A running supervisor keeps its copy."""

    ID: ClassVar = "python-{volume}"
    INPUTS: ClassVar = inputs_of(PythonVolumeArgs)
    COMPARED: ClassVar = all_but(INPUTS, "ssh")

    def apply(self, props: dict[str, Any]) -> None:
        """Raises SshError with Docker's message if the image cannot be pulled."""
        command = shlex.join(python_command(props["volume"], props["image"]))
        with connect(Target.from_inputs(props["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
            server.must(command, doing="copying Python for the member", timeout_seconds=PULL_SECONDS)

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report it as gone if its volume lacks it."""
        try:
            return gone() if is_missing(props, "python") else self.found(id_, props)
        except SshError as exc:
            return self.unseen(id_, props, exc)


class PythonVolume(ResourceOf[PythonVolumeArgs], module="galera", name="PythonVolume"):
    """The Python that a server needs before a member starts there."""

    PROVIDER = PythonVolumeProvider
