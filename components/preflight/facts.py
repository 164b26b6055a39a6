"""The facts of one server, for the read-only checks (preflight) of `up` and `doctor`.

survey.sh and facts.sh in components/host/shell print them.
"""

import json
import re
from collections.abc import Mapping, Sequence
from functools import cached_property
from ipaddress import ip_address
from typing import Any, NamedTuple

from components.host import DiskPlan, HostPlan
from components.host.data_disk import disk_check
from components.host.engine import engine_control
from components.host.features import kernel_checks
from components.host.packages import family_check
from components.host.script import STATE_DIR, assignment, shell
from providers.existing.mounts import AWAITED_MOUNTS, DOCKER_DROP_IN, ENCRYPTED_MOUNTS, MOUNT_MARK
from providers.server_checks import Facts

#: Interfaces of containers and virtual machines, whose addresses no other server reaches.
_LOCAL_INTERFACE = re.compile(r"docker|br-[0-9a-f]{12}$|veth|virbr|cni|podman|lxcbr|lxdbr")
#: systemd-resolved listens there on port 53, and Consul's DNS works beside it.
_RESOLVER_STUBS = ("127.0.0.53", "127.0.0.54")
_PUBLISHED = re.compile(r":(\d+)(?:-(\d+))?->[\d-]+/(tcp|udp)")


class Address(NamedTuple):
    """An IPv4 address, and the interface that carries it."""

    ip: str
    interface: str
    mtu: int


def facts_script(disk: DiskPlan, images: Sequence[str], encrypted: bool = False) -> str:
    """Return a script for `bash -s` as root.

    It shares functions with host preparation, so that both agree. disk: the configured data disk. images:
    those to look for. encrypted: whether the overlay network is, which needs a kernel feature.
    """
    plan = HostPlan(disk=disk, encrypted_overlay=encrypted)
    parts = [family_check(), kernel_checks(plan), engine_control(plan.engine), disk_check(disk)]
    values = {name: value for part in parts for name, value in part.values.items()}
    values |= {"state_dir": STATE_DIR, "images": images}
    values |= {"engine_repository": plan.engine.repository}
    values |= {"mounts_file": ENCRYPTED_MOUNTS, "awaited_mounts": AWAITED_MOUNTS}
    values |= {"mount_mark": MOUNT_MARK, "mounts_drop_in": DOCKER_DROP_IN}
    lines = [assignment(name, value) for name, value in values.items()]
    functions = [*(part.functions for part in parts), *map(shell, ("disk_grow", "survey", "facts"))]
    return "\n".join([*lines, *functions, "tell_facts </dev/null\n"])


class PreflightFacts(Facts):
    """The output of `facts_script`."""

    @cached_property
    def info(self) -> Mapping[str, Any]:
        """Return the output of `docker info`; empty where no daemon answers."""
        info = self._document("info")
        return info if info.get("ServerVersion") else {}

    @cached_property
    def claim(self) -> Mapping[str, Any]:
        """Return the `stack`, `name` and `id` under which a stack uses the server; empty if none does."""
        return self._document("claim")

    @property
    def has_foreign_engine(self) -> bool:
        """Return whether there is a Docker daemon that the stack did not install."""
        return self.one("engine") == "installed" and not self.one("engine-is-ours")

    @property
    def docker_version(self) -> str:
        """Return the version of the running daemon, or else of the package to install; empty if unknown."""
        return str(self.info.get("ServerVersion") or self.one("offered"))

    def is_counting(self, client: str) -> bool:
        """Return whether a firewall rule such as `ufw limit` has counted a connection from that address."""
        return any(ip_address(address) == ip_address(client) for address in self.all("counted"))

    @property
    def disk_gb(self) -> int | None:
        """Return the size of the data disk in whole GiB; None without one."""
        return (sum(map(int, self.all("disk-sectors"))) * 512) >> 30 or None

    @property
    def addresses(self) -> list[Address]:
        """Return the addresses that another server could reach."""
        found = [Address(ip, name, int(mtu)) for ip, name, mtu in map(str.split, self.all("address"))]
        return [address for address in found if not _LOCAL_INTERFACE.match(address.interface)]

    def user_of(self, port: int, protocol: str) -> str | None:
        """Return the container or program that serves a port; None if it is free.

        A fact `container` is a name and its ports from `docker ps`, and a `listener` is a line from `ss`.
        """
        for line in self.all("container"):
            for first, last, kind in _PUBLISHED.findall(line):
                if kind == protocol and int(first) <= port <= int(last or first):
                    return f"the container {line.split()[0]}"
        for line in self.all("listener"):
            words = line.split()
            address, _, number = words[4].rpartition(":")
            if (words[0], number) == (protocol, str(port)) and not address.startswith(_RESOLVER_STUBS):
                program = re.search(r'users:\(\("([^"]+)"', line)
                return program[1] if program else "the kernel"
        return None

    def _document(self, key: str) -> Mapping[str, Any]:
        try:
            document = json.loads(self.one(key) or "{}")
        except json.JSONDecodeError:
            return {}
        return document if isinstance(document, dict) else {}
