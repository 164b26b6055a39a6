"""A container that plays a newly installed Debian machine, and a terminal to type commands into it."""

import os
import pty
import re
import secrets
import select
import ssl
import subprocess
import sys
import termios
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.sandbox.nodes.base_system import BaseSystems
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.guest import machine_arguments
from galera_swarm.sandbox.nodes.host_facts import gather
from galera_swarm.sandbox.nodes.image_sources import SOURCES, Release
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.probe import choose_profile
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.workstation.checkout import BIN
from galera_swarm.workstation.install import engine_install, kept_builds
from tests.e2e.cloud import ROOT, docker

#: What the README requires, except for a Python that is newer than Debian's.
REQUIRED_PACKAGES = "git make python3"
CLONE = "galera-swarm"
_PYTHON = "/opt/python"
_CERTIFICATES = "/etc/pip-certificates.pem"
#: What a kernel and udev would have prepared.
_BOOT = f"""
say() {{ echo "$*"; }}
{(SOURCES / "node" / "cgroups.sh").read_text()}
prepare_cgroups
mknod /dev/loop-control c 10 237
for number in $(seq 0 255); do mknod /dev/loop$number b 7 $number; done
"""
_PROMPT = re.compile(r"@@ exit (\d+) @@")
#: A progress line that a later one has replaced.
_OVERWRITTEN = re.compile(r"(?m)^.*\r(?=[^\r\n])")
_CONTROL = re.compile(r"\x1b(\[[0-9;?]*[a-zA-Z]|\][^\x07\x1b]*(\x07|\x1b\\)|[78=>])|\r")


@dataclass(frozen=True)
class FreshMachine:
    """The machine's container, and the user who works in it."""

    container: str
    user: str
    home: str

    def run(self, script: str, *, user: str = "root", stdin: bytes = b"") -> str:
        """Run a script in the user's home directory, and return its output."""
        command = ["docker", "exec", "-i", f"--user={user}", self.container, "bash", "-ec", script]
        done = subprocess.run(command, input=stdin, capture_output=True, timeout=900, check=False)
        assert done.returncode == 0, (done.stdout + done.stderr).decode(errors="replace")[-4000:]
        return done.stdout.decode()


@contextmanager
def fresh_machine(release: Release, user: str = "root") -> Iterator[FreshMachine]:
    """Yield a minimal system with the required packages and a clone of this checkout.

    Besides those, it has only this machine's way to package mirrors, its Python and its builds of Pulumi.
    Root's machine can run a sandbox of its own. An ordinary user's is unprivileged, and reaches this sandbox.
    """
    layout, client, progress = checkout_layout(), Docker(), Progress()
    layout.state.mkdir(exist_ok=True)
    image, proxies = BaseSystems(client, layout, progress).ensure(release)
    name = f"fresh-{release.name}-{secrets.token_hex(3)}"
    # The kernel lists all machines' loop devices by their files' paths, so these must differ.
    machine = FreshMachine(name, user, home=f"/home/{name}")
    variables = {"HOME": machine.home, "PIP_CERT": _CERTIFICATES, **_package_settings(), **proxies}
    docker(
        *("run", "--detach", "--init", f"--name={name}", f"--workdir={machine.home}"),
        *(f"--env={key}={value}" for key, value in variables.items()),
        *(_privileges() if user == "root" else ["--network=host"]),
        *_pulumi_builds(),
        f"--volume={Path(sys.base_prefix).resolve()}:{_PYTHON}:ro",
        *(image, "sleep", "infinity"),
    )
    try:
        _install(machine)
        yield machine
    finally:
        _remove(machine)


def _privileges() -> list[str]:
    layout, client = checkout_layout(), Docker()
    server_image = Images(client, layout, Progress()).node("DEBIAN_12_64")
    return machine_arguments(choose_profile(client, layout, gather(client), server_image)[0])


def _package_settings() -> dict[str, str]:
    names = ("PIP_INDEX_URL", "http_proxy", "https_proxy", "no_proxy")
    return {name: os.environ[name] for name in names if name in os.environ}


def _pulumi_builds() -> list[str]:
    """Return the mounts that put Pulumi on the PATH, and offer the cache that has the built Docker plugin."""
    source = (engine_install.usable_on_path() or BIN).resolve()
    programs = (engine_install.ENGINE, engine_install.LANGUAGE_HOST, *engine_install.COMPANIONS)
    mounts = [f"--volume={source / program}:/usr/local/bin/{program}:ro" for program in programs]
    cache = kept_builds.directory()
    if cache and cache.is_dir():
        mounts += [f"--volume={cache}:/var/cache/galera-swarm/builds:ro", "--env=XDG_CACHE_HOME=/var/cache"]
    return mounts


def _install(machine: FreshMachine) -> None:
    def git(*words: str) -> bytes:
        return subprocess.check_output(["git", *words], cwd=ROOT)

    with open(ssl.get_default_verify_paths().cafile, "rb") as certificates:
        machine.run(f"cat >{_CERTIFICATES}", stdin=certificates.read())
    machine.run(f"apt-get update && apt-get install -y --no-install-recommends {REQUIRED_PACKAGES}")
    machine.run("rm -r /var/lib/apt/lists/*")
    machine.run(f"ln -s {_PYTHON}/bin/python3.{sys.version_info.minor} /usr/local/bin")
    if machine.user == "root":
        machine.run(f"set +e; {_BOOT}")
    else:
        machine.run(f"useradd --home-dir ~ --shell /bin/bash {machine.user}; chown {machine.user} ~")
        machine.run(f"chown {machine.user} /var/cache")  # its XDG_CACHE_HOME
    bundle = git("bundle", "create", "--quiet", "-", "HEAD")
    machine.run(f"cat >bundle; git clone --quiet bundle {CLONE}; rm bundle", user=machine.user, stdin=bundle)
    uncommitted = git("diff", "--binary", "HEAD")
    machine.run(f"git -C {CLONE} apply --index --allow-empty", user=machine.user, stdin=uncommitted)


def _remove(machine: FreshMachine) -> None:
    """Remove the container. Loop devices belong to the kernel, so a failed test's must be detached."""
    if machine.user == "root":
        attached = f"losetup --list --raw --output NAME,BACK-FILE | grep -F {machine.home}/ | cut -d ' ' -f 1"
        with suppress(AssertionError):
            machine.run(f"{attached} | xargs -r losetup --detach")
    docker("rm", "--force", "--volumes", machine.container, timeout=600)


class Terminal:
    """An interactive bash in the clone. `answers` has what the user types when a pattern appears."""

    def __init__(self, machine: FreshMachine, answers: Mapping[str, str], user: str | None = None) -> None:
        self._answers = answers
        self._keyboard, device = pty.openpty()
        termios.tcsetwinsize(device, (50, 160))
        # Exported, so that it survives `exec bash`.
        variables = ("--env=TERM=xterm", '--env=PROMPT_COMMAND=echo "@@ exit $? @@"')
        where = (f"--user={user or machine.user}", f"--workdir={machine.home}/{CLONE}", machine.container)
        command = ["docker", "exec", "-it", *variables, *where, "bash"]
        self._shell = subprocess.Popen(command, stdin=device, stdout=device, stderr=device)
        os.close(device)
        self._await_prompt(60)

    def type(self, line: str, seconds: float = 2400) -> str:
        """Type a command line that has to succeed, and return what the terminal showed."""
        begun = time.monotonic()
        os.write(self._keyboard, f"{line}\r".encode())
        status, shown = self._await_prompt(seconds)
        print(f"{time.monotonic() - begun:5.0f} s  {line}", file=sys.stderr)
        failed_tests = "\n".join(re.findall(r"(?m)^.*\b(?:FAILED|ERROR) tests/.*", shown))
        assert status == 0, f"`{line}` exited with {status}:\n{shown[-10000:]}\n{failed_tests}"
        return shown

    def close(self) -> None:
        """Hang up."""
        self._shell.kill()
        self._shell.wait()
        os.close(self._keyboard)

    def _await_prompt(self, seconds: float) -> tuple[int, str]:
        deadline, received, shown = time.monotonic() + seconds, b"", ""
        unasked = dict(self._answers)
        while not (prompt := _PROMPT.search(shown)):
            is_ready = select.select([self._keyboard], [], [], max(deadline - time.monotonic(), 0))[0]
            assert is_ready, f"no prompt after {seconds:.0f} s:\n{shown[-20000:]}"
            received += os.read(self._keyboard, 1 << 16)
            shown = _CONTROL.sub("", _OVERWRITTEN.sub("", received.decode(errors="replace")))
            for question in [pattern for pattern in unasked if re.search(pattern, shown)]:
                os.write(self._keyboard, unasked.pop(question).encode())
        return int(prompt[1]), shown
