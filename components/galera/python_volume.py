"""The volume with the Python that runs the members' supervisor, in both modes."""

from collections.abc import Sequence

import pulumi

from components.container_parts import Volume
from components.infrastructure import ServiceHost
from galera_swarm.settings.oldest_release import SUPERVISOR_VOLUME
from providers.backup import PythonVolume, PythonVolumeArgs
from providers.python_copy import PYTHON_DIRECTORY

PYTHON_VOLUME = Volume(name=SUPERVISOR_VOLUME, target=PYTHON_DIRECTORY)


def install_python(
    image: pulumi.Input[str], hosts: Sequence[ServiceHost], parent: pulumi.Resource
) -> list[pulumi.Resource]:
    """Fill the volume on these servers. A member's service must depend on the result."""
    return [
        PythonVolume(
            f"python-{host.hostname}",
            PythonVolumeArgs(ssh=host.ssh, node_id=host.node_id, image=image, volume=PYTHON_VOLUME.name),
            pulumi.ResourceOptions(parent=parent, depends_on=list(host.ready)),
        )
        for host in {host.hostname: host for host in hosts}.values()
    ]
