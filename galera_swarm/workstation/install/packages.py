"""Installs the system programs that setup needs, or names the command with which the user can."""

import os
import platform
import re
import shutil
import subprocess
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install.steps import Step, logged
from galera_swarm.workstation.progress import print_step

#: The Debian and Ubuntu package for each program.
DEBIAN_PACKAGES = {
    "git": "git",
    "go": "golang-go",
    "ssh": "openssh-client",
    "docker": "docker.io",
    "dockerd": "docker.io",
    "iptables": "iptables",
    "losetup": "mount",
    "chromium": "chromium",
    "chromedriver": "chromium-driver",
    "qemu-system-x86_64": "qemu-system-x86",
    "mke2fs": "e2fsprogs",
    "mkfs.btrfs": "btrfs-progs",
}
#: The same for the Fedora and Red Hat family.
FEDORA_PACKAGES = {
    "git": "git",
    "go": "golang",
    "ssh": "openssh-clients",
    "docker": "docker-ce",
    "dockerd": "docker-ce",
    "iptables": "iptables",
    "losetup": "util-linux",
    "chromium": "chromium",
    "chromedriver": "chromedriver",
}
#: A fresh cloud machine's automatic updates hold apt's locks for minutes.
_LOCK_SECONDS = 300
_RETRY_SECONDS = 5
_APPARMOR = Path("/sys/module/apparmor/parameters/enabled")


def missing(programs: Iterable[str]) -> list[str]:
    """Return the programs that are neither on PATH nor in the sbin directories."""
    path = os.pathsep.join([os.environ.get("PATH", os.defpath), "/usr/local/sbin", "/usr/sbin", "/sbin"])
    return [program for program in programs if shutil.which(program, path=path) is None]


def install_command(programs: Iterable[str]) -> str:
    """Return the one command line that provides the programs on this machine."""
    if platform.system() == "Darwin":
        return f"brew install {' '.join(sorted(programs))}"
    sudo = "" if os.geteuid() == 0 else "sudo "
    if shutil.which("apt-get"):
        return f"{sudo}apt-get install -y {' '.join(_debian_packages(programs))}"
    packages = sorted({FEDORA_PACKAGES.get(program, program) for program in programs})
    return f"{sudo}dnf install -y {' '.join(packages)}"


def _debian_packages(programs: Iterable[str]) -> list[str]:
    """Return the packages for the programs, including the recommended packages that they need."""
    packages = {program: DEBIAN_PACKAGES.get(program, program) for program in programs}
    # Since Debian 13, docker.io only recommends its client.
    if "docker" in packages and _candidate("docker-cli"):
        packages["docker"] = "docker-cli"
    # On a kernel with AppArmor, Docker starts no container without the parser.
    if "dockerd" in packages and _APPARMOR.exists() and _APPARMOR.read_text().strip() == "Y":
        packages["apparmor_parser"] = "apparmor"
    return sorted(set(packages.values()))


def can_install() -> bool:
    """Return whether packages can be installed without prompting: as root, on Debian or Ubuntu."""
    return os.geteuid() == 0 and shutil.which("apt-get") is not None


def candidate(package: str) -> str:
    """Return the version of a package that apt would install, without its epoch; empty if there is none.

    A fresh machine may have no package lists yet, so they are fetched if we are root.
    """
    version = _candidate(package)
    if not version and can_install():
        _update_lists("packages")
        version = _candidate(package)
    return version


def _candidate(package: str) -> str:
    if shutil.which("apt-cache") is None:
        return ""
    done = subprocess.run(
        ["apt-cache", "policy", package],
        env={**os.environ, "LC_ALL": "C"},
        capture_output=True,
        text=True,
        check=False,
    )
    found = re.search(r"^\s*Candidate: (?:\d+:)?(\d\S*)", done.stdout, re.MULTILINE)
    return found.group(1) if found else ""


def programs_step(name: str, what: str, usual_seconds: float, programs: Sequence[str]) -> Step:
    """Return the step that provides programs of the operating system."""
    return Step(
        name=name,
        what=what,
        usual_seconds=usual_seconds,
        key=lambda: " ".join(programs),
        present=lambda: not missing(programs),
        run=lambda: provide(name, programs),
    )


def provide(name: str, programs: Iterable[str]) -> str:
    """Install what is missing of the programs; returns what was done.

    Raises ToolError with the command to run when this user cannot install packages.
    """
    wanted = missing(programs)
    if not wanted:
        return "already installed"
    if not can_install():
        message = f"missing on this machine: {', '.join(wanted)}"
        raise ToolError(message, install_command(wanted))
    return f"installed {', '.join(install(name, wanted))} from the distribution"


def install(name: str, programs: Iterable[str]) -> list[str]:
    """Install programs or packages with apt, as root. Returns the packages. Raises ToolError."""
    _update_lists(name)
    packages = _debian_packages(programs)
    _apt(name, "install", "-y", "--no-install-recommends", *packages)
    return packages


def _update_lists(name: str) -> None:
    """Fetch apt's lists. A failure is not fatal, since apt fails if any source is dead, needed or not."""
    deadline = time.monotonic() + _LOCK_SECONDS
    while True:
        try:
            _apt(name, "update")
        except ToolError as error:
            last_run = error.problem.rpartition("\n$ ")[2]
            # apt waits for dpkg's lock by itself, but not for the lock of the lists.
            if "Could not get lock" in last_run and time.monotonic() < deadline:
                time.sleep(_RETRY_SECONDS)
                continue
            reason = next((line for line in last_run.splitlines() if line.startswith("E: ")), last_run)
            print_step(f"  `apt-get update` failed; continuing with the lists that apt has. {reason}")
        return


def _apt(name: str, *words: str) -> None:
    environment = {"DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"}
    logged(name, "apt-get", *words, "-q", f"-oDPkg::Lock::Timeout={_LOCK_SECONDS}", env=environment)
