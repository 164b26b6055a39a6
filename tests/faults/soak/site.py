"""The soak's stack, which outlives a run, and the commands that an operator has for it."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from galera_swarm.cli.commands.main import PARTLY_DONE
from galera_swarm.sandbox.nodes.layout import GUEST_LABEL, NAME_LABEL, checkout_layout
from galera_swarm.settings import stack_file
from tests.e2e.cloud import bring_images, docker
from tests.e2e.cluster import Cluster
from tests.e2e.full_stack import images_of
from tests.e2e.releases import checkout_of
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config

_SETTINGS = {
    "loadBalancer.enabled": True,
    "loadBalancer.readerBalance": "leastconn",  # all clients are on one host, and must read from every member
    "monitoring.enabled": True,
    "backup.enabled": True,
    "backup.passwordStored": True,
    # Only the data disk loses writes in a power cut.
    "backup.to.path": "/var/lib/docker/repository",
}
#: How long a recovery, or any other step of a round, may take.
PATIENCE_SECONDS = int(os.environ.get("GALERA_SWARM_SOAK_PATIENCE") or 420)
_COMMAND_SECONDS = 4 * PATIENCE_SECONDS
#: A member's database server, not the one on which `up` validates a configuration.
MEMBER = r"^\S*mariadbd \S+ --wsrep-cluster-address="


def keys_for_power_cuts() -> dict[str, str]:
    """A power cut needs a filesystem that the kernel can shut down. Most cannot do that with btrfs."""
    has_shutdown = re.search(r" btrfs_(ioctl_)?shutdown\b", Path("/proc/kallsyms").read_text())
    return {} if has_shutdown else {"host.dataDisk.filesystem": "ext4"}


def print_progress(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S', time.gmtime())} {text}", flush=True)


@dataclass(frozen=True, order=True)
class Server:
    name: str
    guest_id: int
    container: str

    def run(self, command: str) -> str:
        return docker("exec", self.container, "sh", "-c", command, timeout=180)


def processes(servers: list[Server], pattern: str) -> dict[int, Server]:
    """Return the servers' processes whose command line matches, by their id on this machine; also frozen
    ones.
    """
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if re.search(pattern.encode(), (process / "cmdline").read_bytes().replace(b"\0", b" ")):
                groups = (process / "cgroup").read_text()
                found |= {int(process.name): server for server in servers if server.container in groups}
    return found


class Site:
    """The soak's stack. commit: deploy that commit's program. All other commands are the checkout's."""

    def __init__(self, name: str, commit: str | None = None) -> None:
        self.directory = ROOT / ".test-results" / name
        self.directory.mkdir(parents=True, exist_ok=True)
        self.stack, self.commit = Stack(name, ROOT / f"Pulumi.{name}.yaml"), commit
        self.settings = dict(_SETTINGS)
        self.outputs: dict[str, Any] = {}
        self.cluster: Cluster
        self._deployed = self.directory / "deployed"

    def deploy(self) -> None:
        """Create the stack, or bring the one of an earlier run up to date."""
        stack = self.stack
        if stack.config_file.exists():
            stack.config = dict(stack_file.read(stack.config_file))
        else:
            stack.config = dev_config()
            own = {"servers.hostnamePrefix": stack.name, "cloud.sshKeyFile": str(self.directory / "ssh_key")}
            for key, value in (own | keys_for_power_cuts() | self.settings).items():
                stack.set(key, value)
            stack.run("init")
        if self.commit:
            bring_images(*images_of(stack.config), systems=[stack.config["servers"]["os"]], timeout=2700)
            shutil.rmtree(self.directory / "program", ignore_errors=True)
            stack.program = checkout_of(self.commit, self.directory / "program")
            (stack.program / stack.config_file.name).symlink_to(stack.config_file)
        if self._deployed.exists() and self._deployed.read_text() == self._wanted():
            self._read_outputs()
        else:
            self.repeat_up()

    def has_stopped_manager(self) -> bool:
        """Return whether a swarm manager has stopped.

        After a full disk, a swarm may need `up` to get a leader. Docker reports that 40 s late.
        """
        ask = "timeout 5 docker info -f '{{.Swarm.Error}}'; timeout 5 docker node ls || true"
        shown = ""

        def is_decided() -> bool:
            nonlocal shown
            shown = "".join(server.run(ask) for server in self.servers())
            return "manager stopped" in shown or "Leader" in shown

        await_condition("a leader or a stopped manager", is_decided, 180, 2)
        return "manager stopped" in shown

    def has_refused_port(self) -> bool:
        """Return whether Docker has refused a port.

        After a power cut, Docker may need `up` to release a port.
        """
        ask = "docker ps -aqn 3 | xargs -r docker inspect -f '{{.State.Error}}' || true"
        return any("port is already allocated" in server.run(ask) for server in self.servers())

    def has_lost_task(self) -> bool:
        """Return whether Docker has lost a task.

        After a full disk, a task may stay Accepted until `up`. It can take a minute to tell.
        """
        ask = "timeout 10 sh -c 'docker node ps -f desired-state=running $(docker node ls -q)' || true"
        manager = self.servers()[0]
        await_condition(
            "tasks to start", lambda: not re.search("Accepted .*second", manager.run(ask)), 180, 2
        )
        return bool(re.search("Accepted (?!.*second)", manager.run(ask)))

    def _wanted(self) -> str:
        """Return a digest of the program and the configuration."""
        source = b"".join(
            subprocess.check_output(["git", *words, "--", ":!tests", ":!*.md"], cwd=ROOT)
            for words in (["ls-files", "--stage"], ["diff"])
        )
        program = self.commit.encode() if self.commit else source
        return hashlib.sha256(program + self.stack.config_file.read_bytes()).hexdigest()

    def repeat_up(self, times: int = 3, *, may_postpone: bool = False) -> None:
        """Repeat `up`.

        With `may_postpone` it may end as partly done, because the caller goes on to check and repair.
        """
        accepted = (0, PARTLY_DONE) if may_postpone else (0,)
        is_up = any(self.up().returncode in accepted for _ in range(times))
        assert is_up, f"`up` failed {times} times:\n{(self.directory / 'commands.log').read_text()[-3000:]}"
        self.note_deployed()

    def note_deployed(self) -> None:
        self._deployed.write_text(self._wanted())
        self._read_outputs()

    def _read_outputs(self) -> None:
        self.outputs = self.stack.outputs()
        self.cluster = Cluster.of(self.outputs)

    def up(self) -> subprocess.CompletedProcess[str]:
        self._deployed.unlink(missing_ok=True)
        if self.commit:
            return self._logged("up", self.stack.command("up", "--yes", "--skip-preview"), _COMMAND_SECONDS)
        return self.command("up")

    def command(
        self, verb: str, *words: str, seconds: int = _COMMAND_SECONDS
    ) -> subprocess.CompletedProcess[str]:
        """Run `galera-swarm VERB`, and interrupt it if it takes too long."""
        line = [sys.executable, "-m", "galera_swarm", verb, "--stack", self.stack.name, *words]
        return self._logged(" ".join([verb, *words]), line, seconds)

    def _logged(self, title: str, line: list[str], seconds: int) -> subprocess.CompletedProcess[str]:
        begun, limited = (
            time.time(),
            ["timeout", "--foreground", "-s", "INT", "-k", "60", str(seconds), *line],
        )
        done = subprocess.run(limited, cwd=ROOT, input="", capture_output=True, text=True, check=False)
        summary = f"`{title}` ended with {done.returncode} after {time.time() - begun:.0f} s"
        print_progress(f"  {summary}")
        with (self.directory / "commands.log").open("a") as log:
            log.write(f"--- {time.asctime(time.gmtime(begun))}: {summary}\n{done.stdout}{done.stderr}\n")
        return done

    def servers(self) -> list[Server]:
        shown = f'--format={{{{.Label "{NAME_LABEL}"}}}} {{{{.Label "{GUEST_LABEL}"}}}} {{{{.ID}}}}'
        lines = docker("ps", "--all", "--no-trunc", f"--filter=label={checkout_layout().label}", shown)
        found = re.findall(rf"^({re.escape(self.stack.name)}-\d+)\.\S+ (\d+) (\w+)$", lines, re.MULTILINE)
        return sorted(Server(name, int(number), container) for name, number, container in found)

    def save_logs(self, number: int, since: float) -> Path:
        place = self.directory / f"round-{number}"
        place.mkdir(exist_ok=True)
        script = (
            "for c in $(docker ps -a --format '{{.Names}}'); do echo \"--- $c\";"
            f" timeout 20 docker logs -t --since {since:.0f} $c; done;"
            " echo --- dockerd; tail -n 500 /var/log/docker.log"
        )
        for server in self.servers():
            with (place / f"{server.name}.log").open("w") as log:
                line = [
                    "timeout",
                    "180",
                    "docker",
                    "exec",
                    server.container,
                    "sh",
                    "-c",
                    f"exec 2>&1; {script}",
                ]
                subprocess.run(line, stdout=log, stderr=log, check=False)
        return place

    def remove(self) -> None:
        """Destroy the stack and forget its history. The sandbox stays up."""
        if self.stack.config_file.exists():
            self.stack.take_away()
        self.stack.config_file.unlink(missing_ok=True)
        shutil.rmtree(self.directory)
