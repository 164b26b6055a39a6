"""A stack of the real program, driven through real Pulumi from a test."""

import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

from galera_swarm.settings import stack_file
from galera_swarm.settings.model.servers import Servers
from tests.e2e.cloud import guests, member_logs

ROOT = Path(__file__).resolve().parents[2]


class EngineFailedError(AssertionError):
    """Pulumi failed where the test expected success."""


@dataclass
class Stack:
    """One stack with a config file of its own outside the checkout, so that a developer's stacks stay
    untouched.
    """

    name: str
    config_file: Path
    config: dict[str, Any] = field(default_factory=dict)
    program: Path = ROOT
    """The checkout whose program is deployed."""

    def set(self, key: str, value: Any) -> None:
        """Set `servers.count`-like dotted keys; takes effect at the next Pulumi run."""
        *path, last = key.split(".")
        section = self.config
        for part in path:
            section = section.setdefault(part, {})
        section[last] = value
        self._write()

    def _write(self) -> None:
        document = {"config": {f"galera-swarm:{key}": value for key, value in self.config.items()}}
        salt = {}
        if self.config_file.exists():
            before = yaml.safe_load(self.config_file.read_text()) or {}
            salt = {key: value for key, value in before.items() if key.startswith("encryption")}
        self.config_file.write_text(yaml.safe_dump(salt | document))

    def command(self, *words: str) -> list[str]:
        """Return Pulumi's command line for this stack.

        Only commands that read the config are given its file.
        """
        verb, where, config = list(words), ["--stack", self.name], ["--config-file", str(self.config_file)]
        if words[0] in {"init", "output", "rm", "export", "import"}:
            verb, config = ["stack", *words], []
        elif words[0] == "ls" or self.config_file.parent == ROOT:  # tools/run finds a file in the checkout
            config = []
        if words[0] == "init":
            verb, where = [*verb, self.name], ["--no-select"]
        place = ["--cwd", str(self.program)] if self.program != ROOT else []
        engine = [str(ROOT / "tools" / "run"), "pulumi", *place]
        return [*engine, *verb, *where, *config, "--non-interactive"]

    def run(self, *words: str, timeout: float = 600, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Run a Pulumi command to its end; raises EngineFailedError with the whole output."""
        done = subprocess.run(
            self.command(*words), cwd=ROOT, capture_output=True, text=True, timeout=timeout, check=False
        )
        if check and done.returncode != 0:
            message = f"pulumi {' '.join(words)} ended with {done.returncode}:\n{done.stdout}\n{done.stderr}"
            raise EngineFailedError(message)
        return done

    def up(self, *, timeout: float = 900, check: bool = True) -> subprocess.CompletedProcess[str]:
        return self.run("up", "--yes", "--skip-preview", timeout=timeout, check=check)

    def make(self, target: str, *words: str) -> subprocess.CompletedProcess[str]:
        """Return a command of the operator's that needs no config file."""
        command = ["make", "--no-print-directory", target, f"STACK={self.name}", *words]
        return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=300, check=False)

    def preview(self, *, check: bool = True) -> dict[str, Any]:
        """Return the plan as Pulumi's JSON; `changes` counts the steps by kind."""
        done = self.run("preview", "--json", check=check)
        return dict(json.loads(done.stdout))

    def changes(self) -> dict[str, list[str]]:
        """Return what a preview would do: kind of step to the URNs it concerns, without unchanged ones."""
        plan: dict[str, list[str]] = {}
        for step in self.preview().get("steps", []):
            if step["op"] not in {"same", "read"}:
                plan.setdefault(step["op"], []).append(step["urn"])
        return plan

    def outputs(self) -> dict[str, Any]:
        done = self.run("output", "--json", "--show-secrets")
        return dict(json.loads(done.stdout))

    def edit_state(self, change: Callable[[dict[str, Any]], None]) -> None:
        """Let `change` alter each resource of the stack's state, as Pulumi exports it."""
        document = json.loads(self.run("export").stdout)
        for resource in document["deployment"]["resources"]:
            change(resource)
        file = self.config_file.with_suffix(".state.json")
        file.write_text(json.dumps(document))
        self.run("import", "--file", str(file))
        file.unlink()

    def take_away(self) -> None:
        """Destroy and forget it, also when a run of it was killed."""
        self.run("cancel", "--yes", check=False)
        for is_last in (False, False, True):
            self.run("refresh", "--yes", "--skip-preview", "--clear-pending-creates", check=False)
            try:
                self.run("destroy", "--yes", "--skip-preview")
                break
            except EngineFailedError as error:
                # As `galera-swarm down` does: on a busy machine a container may need its whole grace period.
                if is_last or "error on wait for container" not in str(error):
                    raise
        self.run("rm", "--yes", "--force")

    def start(self, *words: str) -> EngineRun:
        """Start a Pulumi command in its own process group, so that it can be killed midway."""
        return EngineRun(self.command(*words))


class EngineRun:
    """A running Pulumi command; its output is collected line by line."""

    def __init__(self, command: list[str], environment: dict[str, str] | None = None) -> None:
        self.process = subprocess.Popen(
            command,
            cwd=ROOT,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        self.lines: list[str] = []
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.append(line.rstrip())

    def wait_for(self, what: str, seen: Callable[[], bool], timeout: float = 300) -> None:
        """Wait until a condition outside holds, while the run is still going."""
        await_condition(what, lambda: seen() or self.process.poll() is not None, timeout)
        if not seen():
            message = f"the run ended before {what}:\n" + "\n".join(self.lines)
            raise EngineFailedError(message)

    def has_printed(self, *words: str) -> bool:
        """Return whether one line of the output holds all these words."""
        return any(all(word in line for word in words) for line in list(self.lines))

    def kill(self, how: signal.Signals) -> None:
        """Send a signal to the whole foreground group, as Ctrl-C at a terminal does."""
        os.killpg(self.process.pid, how)
        self.process.wait(timeout=180)


def await_condition(what: str, holds: Callable[[], bool], timeout: float, every: float = 0.3) -> float:
    """Poll until a condition holds, and return the seconds it took. Raises AssertionError naming `what`."""
    begun = time.monotonic()
    while not holds():
        if time.monotonic() - begun > timeout:
            message = f"{what} did not happen within {timeout:.0f} s"
            raise AssertionError(message)
        time.sleep(every)
    return time.monotonic() - begun


def dev_config() -> dict[str, Any]:
    """Return the dev stack's config, the one that users try first."""
    return dict(stack_file.read(ROOT / "Pulumi.dev.yaml"))


#: The temporary stacks that exist now. A fixture never sees its test fail, so the report reads them here.
IN_USE: list[Stack] = []


@contextmanager
def temporary_stack(name: str, directory: Path, **changes: Any) -> Iterator[Stack]:
    """Yield a stack that is destroyed and removed at the end, also when the test failed."""
    stack = Stack(name=name, config_file=directory / f"Pulumi.{name}.yaml", config=dev_config())
    stack.set("cloud.sshKeyFile", str(directory / f"{name}_ed25519"))
    for key, value in changes.items():
        stack.set(key.replace("__", "."), value)
    stack.run("init")
    IN_USE.append(stack)
    try:
        yield stack
    finally:
        IN_USE.remove(stack)
        if sys.exc_info()[0] is not None:
            sys.stderr.write(f"{members_logs(stack)}stack {name}: taking it away after a failure\n")
        stack.take_away()


def members_logs(stack: Stack) -> str:
    """Return the members' logs, which go with the servers.

    A rare failure cannot be explained without them.
    """
    prefix = stack.config.get("servers", {}).get("hostnamePrefix", Servers().hostname_prefix)
    logs = ""
    with suppress(OSError):  # no sandbox
        for hostname in guests(f"{prefix}-"):
            with suppress(AssertionError, subprocess.TimeoutExpired):  # the server is off or broken
                logs += f"--- {hostname}\n{member_logs(hostname)}\n"
    return logs
