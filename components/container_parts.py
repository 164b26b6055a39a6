"""Files, mounts and health checks of a container, in the form that the Docker provider reads back."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import pulumi_docker as docker

from components.swarm_file import SwarmFile


@dataclass(frozen=True, kw_only=True)
class Health:
    """The container's health check. Durations in the provider's own form: "2s", "1m"."""

    command: Sequence[str]
    interval: str = "2s"
    timeout: str = "5s"
    start_period: str = "0s"
    retries: int = 5


#: Disables the check. Omitting it would keep the image's check, or that of an earlier spec.
NO_HEALTH_CHECK = Health(command=[], interval="0s", timeout="0s", retries=0)


@dataclass(frozen=True, kw_only=True)
class Volume:
    """A named volume on the server that runs the container.

    options: of Docker's `local` driver, such as those of an NFS mount; without any, a plain directory.
    disposable: its data may be lost, so that its service may move to another server.
    """

    name: str
    target: str
    options: Mapping[str, str] = field(default_factory=dict)
    disposable: bool = False

    @property
    def is_local(self) -> bool:
        """Return whether its data is on one server's disk.

        Network devices look like `:/path` or `//host/share`.
        """
        device = self.options.get("device", "/")
        return device.startswith("/") and not device.startswith("//")


def config(file: SwarmFile) -> docker.ServiceTaskSpecContainerSpecConfigArgs:
    """Return a file from a Docker config, which is not secret."""
    return docker.ServiceTaskSpecContainerSpecConfigArgs(
        config_id=file.object_id,
        config_name=file.object_name,
        file_name=file.path,
        file_mode=file.mode,
        file_uid=str(file.owner),
        file_gid=str(file.owner),
    )


def secret(file: SwarmFile) -> docker.ServiceTaskSpecContainerSpecSecretArgs:
    """Return a file from a Docker secret, which is mounted from memory."""
    return docker.ServiceTaskSpecContainerSpecSecretArgs(
        secret_id=file.object_id,
        secret_name=file.object_name,
        file_name=file.path,
        file_mode=file.mode,
        file_uid=str(file.owner),
        file_gid=str(file.owner),
    )


def mount(volume: Volume) -> docker.ServiceTaskSpecContainerSpecMountArgs:
    """Return a volume mount. The driver is named only if there are options."""
    options = docker.ServiceTaskSpecContainerSpecMountVolumeOptionsArgs(
        driver_name="local", driver_options=dict(volume.options)
    )
    return docker.ServiceTaskSpecContainerSpecMountArgs(
        type="volume",
        source=volume.name,
        target=volume.target,
        read_only=False,
        volume_options=options if volume.options else None,
    )


def bind(source: str, target: str) -> docker.ServiceTaskSpecContainerSpecMountArgs:
    """Return a read-only bind mount of a server's file, which must exist when the container starts."""
    return docker.ServiceTaskSpecContainerSpecMountArgs(
        type="bind", source=source, target=target, read_only=True
    )


def healthcheck(health: Health) -> docker.ServiceTaskSpecContainerSpecHealthcheckArgs:
    """Return a health check. An empty command disables the image's own."""
    return docker.ServiceTaskSpecContainerSpecHealthcheckArgs(
        tests=["CMD", *health.command] if health.command else ["NONE"],
        interval=health.interval,
        timeout=health.timeout,
        start_period=health.start_period,
        retries=health.retries,
    )
