"""A sandbox server as a container: its `docker create` arguments, and the files that its init reads.

docker_driver.py uses both. Files are given as {path without the leading slash: (mode, content)}.
"""

import io
import tarfile
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from galera_swarm.sandbox.api.driver import NodeSpec
from galera_swarm.sandbox.nodes import https_registry
from galera_swarm.sandbox.nodes.disks import AttachedDisk
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.interfaces import NAME_OPTION, PRIVATE_INTERFACE, PUBLIC_INTERFACE
from galera_swarm.sandbox.nodes.layout import (
    GUEST_LABEL,
    NAME_LABEL,
    PRIVATE_NETWORK,
    PUBLIC_GATEWAY,
    ROLE_LABEL,
    Layout,
)

SECOND_DISKS = ("xvdc", "xvde", "xvdf", "xvdg")
"""Names of disk 1 and on: xvda is the system's, xvdb and xvdd are the cloud's own (swap, metadata)."""

WITHHELD_CAPABILITIES = ("SYS_TIME",)
"""Never given to a server, because it shares the machine's clock."""


RESCUE_FILE = "etc/sandbox/rescue"
"""If this file is not empty, the next start boots into rescue mode."""


@dataclass(frozen=True, kw_only=True)
class GuestProfile:
    """The container options that let Docker run inside a container on this machine (see `probe`)."""

    privileged: bool = False
    withheld: tuple[str, ...] = WITHHELD_CAPABILITIES
    host_user_namespace: bool = False
    memory_limit: bool = True
    cpu_limit: bool = True
    cpus: int = 1


def machine_arguments(profile: GuestProfile) -> list[str]:
    """Return the options that let a container act as a machine: a set of capabilities, or `--privileged`."""
    if profile.privileged:
        rights = ["--privileged"]
    else:
        rights = [
            "--cap-add=ALL",
            *(f"--cap-drop={name}" for name in profile.withheld),
            "--security-opt=seccomp=unconfined",
            "--security-opt=apparmor=unconfined",
            "--security-opt=systempaths=unconfined",
            "--device-cgroup-rule=a *:* rwm",
        ]
    if profile.host_user_namespace:
        rights.append("--userns=host")
    return [
        *rights,
        "--cgroupns=private",
        "--volume=/var/lib/docker",
        "--tmpfs=/run:exec,mode=0755",
        "--tmpfs=/tmp:exec,mode=1777",
    ]


def limit_arguments(spec: NodeSpec, profile: GuestProfile) -> list[str]:
    """Return the options that limit a container to the ordered size, as far as this machine can."""
    limits = []
    if profile.memory_limit:
        limits += [f"--memory={spec.memory_mb}m", f"--memory-swap={spec.memory_mb}m"]
    if profile.cpu_limit and spec.cpus < profile.cpus:
        limits.append(f"--cpus={spec.cpus}")
    return limits


def create_command(
    spec: NodeSpec, *, layout: Layout, profile: GuestProfile, image: str, modules: bool
) -> list[str]:
    """Return the `docker create` arguments for a server on the private network.

    `modules`: mount /lib/modules.
    """
    return [
        "create",
        f"--name={layout.container(spec.guest_id)}",
        f"--hostname={spec.hostname}",
        f"--label={layout.label}",
        f"--label={ROLE_LABEL}=guest",
        f"--label={GUEST_LABEL}={spec.guest_id}",
        f"--label={NAME_LABEL}={spec.hostname}.{spec.domain}",
        *machine_arguments(profile),
        *limit_arguments(spec, profile),
        *(["--volume=/lib/modules:/lib/modules:ro"] if modules else []),
        f"--network=name={PRIVATE_NETWORK},driver-opt={NAME_OPTION}={PRIVATE_INTERFACE}",
        f"--ip={spec.private_ip}",
        "--log-driver=json-file",
        "--log-opt=max-size=5m",
        "--log-opt=max-file=2",
        image,
    ]


def first_boot_files(spec: NodeSpec, resolv_conf: str) -> dict[str, tuple[int, str]]:
    """Return the files that are copied into a new container once, before its first start."""
    own = f"{spec.private_ip} {spec.hostname}.{spec.domain} {spec.hostname}"
    return {
        "etc/sandbox/hosts": (
            0o644,
            f"127.0.0.1 localhost\n{own}\n::1 localhost ip6-localhost ip6-loopback\n"
            f"{https_registry.hosts_lines()}",
        ),
        "etc/sandbox/hostname": (0o644, f"{spec.hostname}\n"),
        "etc/sandbox/resolv.conf": (0o644, resolv_conf),
        "etc/sandbox/gateway": (0o644, f"{PUBLIC_GATEWAY}\n" if spec.public_ip else ""),
        "etc/sandbox/guest": (0o644, f"{spec.guest_id}\n"),
        "etc/sandbox/ipv6": (0o644, f"{spec.public_ipv6}\n" if spec.public_ipv6 else ""),
        "etc/sandbox/user-data": (0o600, spec.user_data),
        "etc/sandbox/post-install-uri": (0o600, spec.post_install_uri or ""),
        "root/.ssh/authorized_keys": (0o600, "".join(f"{key.strip()}\n" for key in spec.ssh_public_keys)),
        # An image may come from a server whose ports were off.
        **port_file(public=True, up=True),
        **port_file(public=False, up=True),
    }


def disk_files(disks: Iterable[AttachedDisk]) -> dict[str, tuple[int, str]]:
    """Return the list of devices for the init to create, which is copied in before every start."""
    return {"etc/sandbox/disks": (0o644, "".join(f"{disk.line}\n" for disk in sorted(disks)))}


def port_file(*, public: bool, up: bool) -> dict[str, tuple[int, str]]:
    """Return a port's flag file: if it is not empty, the init leaves the interface down."""
    name = PUBLIC_INTERFACE if public else PRIVATE_INTERFACE
    return {f"etc/sandbox/off-{name}": (0o644, "" if up else "yes\n")}


def archive(files: Mapping[str, tuple[int, str]]) -> bytes:
    """Return the files as a tar stream for `docker cp`, owned by root and in private directories."""
    output = io.BytesIO()
    now = int(time.time())
    with tarfile.open(fileobj=output, mode="w") as tar:
        directories = {path.rsplit("/", 1)[0]: 0o700 for path in files}
        for directory, mode in sorted(directories.items()):
            entry = tarfile.TarInfo(directory)
            entry.type, entry.mode, entry.mtime = tarfile.DIRTYPE, mode, now
            tar.addfile(entry)
        for path, (mode, text) in files.items():
            content = text.encode()
            entry = tarfile.TarInfo(path)
            entry.mode, entry.mtime, entry.size = mode, now, len(content)
            tar.addfile(entry, io.BytesIO(content))
    return output.getvalue()


def hand_over(docker: Docker, layout: Layout, guest_id: int, files: Mapping[str, tuple[int, str]]) -> None:
    """Put files into a server, whether it runs or not. Raises DockerError."""
    purpose = f"copy files to server {guest_id}"
    docker.run("cp", "-", f"{layout.container(guest_id)}:/", purpose=purpose, stdin=archive(files))


def device_names(disks_gb: Sequence[int]) -> dict[str, int]:
    """Return the size in GB of each disk beyond the system's, by its name below /dev."""
    return dict(zip(SECOND_DISKS, disks_gb[1:], strict=False))


def resolver(host_resolv_conf: str) -> str:
    """Return the servers' resolv.conf: the machine's name servers, or Docker's if those are only local."""
    lines = [line.strip() for line in host_resolv_conf.splitlines()]
    servers = [line.split()[1] for line in lines if line.startswith("nameserver") and len(line.split()) > 1]
    reachable = [server for server in servers if not server.startswith(("127.", "::1", "fe80:"))]
    return "".join(f"nameserver {server}\n" for server in reachable or ["127.0.0.11"])
