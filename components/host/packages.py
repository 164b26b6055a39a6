"""Installs all packages of a plan at once, on Debian/Ubuntu and on Rocky/CentOS Stream/RHEL.

Only missing packages are installed. Docker is never upgraded by a later run, since that restarts its
containers. Cached packages are used without the network; the package lists are updated only if the cache is
not enough, with a limited number of retries.
"""

from components.host.plan import HostPlan
from components.host.script import Part, shell

FILESYSTEM_PACKAGES: dict[str, tuple[str, ...]] = {
    "btrfs": ("btrfs-progs",),
    "ext4": ("e2fsprogs",),
    "xfs": ("xfsprogs",),
    "lvm-btrfs": ("lvm2", "btrfs-progs"),
    "none": (),
}

COMMON_PACKAGES = ("iptables", "ca-certificates", "kmod", "util-linux")


def family_check() -> Part:
    """Refuses an operating system of neither family, before anything is touched."""
    return Part(values={"os_release": "/etc/os-release"}, functions=shell("packages"), call="check_family")


def packages(plan: HostPlan) -> Part:
    """Installs the engine, the filesystem's tools, iptables and chrony, without starting any of them."""
    extra = (*FILESYSTEM_PACKAGES[plan.disk.filesystem], *(() if plan.existing else ("chrony",)))
    return Part(
        title="packages",
        values={
            "debian_packages": ("docker.io", "iproute2", *COMMON_PACKAGES, *extra),
            "redhat_packages": (
                "docker-ce",
                "docker-ce-cli",
                "containerd.io",
                "iproute",
                *COMMON_PACKAGES,
                *extra,
            ),
            "engine_repository": plan.engine.repository,
            "repository_file": "/etc/yum.repos.d/docker-ce.repo",
            "start_policy": "/usr/sbin/policy-rc.d",
            "apparmor_files": "/sys/kernel/security/apparmor",
            "apparmor_switch": "/sys/module/apparmor/parameters/enabled",
            "modules_dir": "/lib/modules",
        },
        functions=shell("packages"),
        call="install_packages",
    )
