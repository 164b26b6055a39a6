"""A person's machine: a home directory with an SSH key of its own, and a project in it."""

import os
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

from galera_swarm.workstation.environment import go_caches
from tests.e2e.stack import ROOT, EngineRun

_OF_THE_CHECKOUT = ("PULUMI_", "GALERA_SWARM_BACKEND", "VIRTUAL_ENV", "PYTHONPATH", "SSH_AUTH_SOCK")


@dataclass
class Workstation:
    """A person's machine.

    variables: what the person exports. Pulumi is on the PATH, and builds come from our cache.
    """

    home: Path
    stack: str
    variables: dict[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.key.parent.mkdir(parents=True)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key], check=True)

    @property
    def key(self) -> Path:
        return self.home / ".ssh" / "id_ed25519"

    @property
    def project(self) -> Path:
        return self.home / "db"

    @property
    def stack_file(self) -> Path:
        return self.project / f"Pulumi.{self.stack}.yaml"

    @property
    def environment(self) -> dict[str, str]:
        kept = {name: value for name, value in os.environ.items() if not name.startswith(_OF_THE_CHECKOUT)}
        own = {"HOME": str(self.home), "LOGNAME": self.home.name, "PATH": f"{ROOT}/.tools/bin:{kept['PATH']}"}
        return {**kept, **own, **self.variables}

    def install(self) -> None:
        """Install with the real home directory, which may hold the settings of pip and Go."""
        (self.project / ".tools").mkdir(exist_ok=True)
        (self.project / ".tools" / "go").symlink_to(ROOT / ".tools" / "go")
        self.variables = {"HOME": str(Path.home()), **go_caches()}
        self.run("setup")
        self.variables = {}

    def git(self, *words: str) -> None:
        identity = ("-c", f"user.name={self.home.name}", "-c", "user.email=dba@example.com")
        directory = self.project if self.project.exists() else self.home
        subprocess.run(["git", *identity, *words], cwd=directory, check=True, capture_output=True)

    def line(self, command: str, *words: str) -> list[str]:
        return [
            sys.executable,
            "-m",
            "galera_swarm",
            "-C",
            str(self.project),
            command,
            *words,
            "--stack",
            self.stack,
        ]

    def run(self, command: str, *words: str, status: int = 0, stdin: str = "") -> str:
        """Return the output of a command that must end with this status; after a failure, also its errors."""
        begun = time.monotonic()
        done = subprocess.run(
            self.line(command, *words),
            cwd=ROOT,
            env=self.environment,
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
        )
        print(f"{self.home.name}: {command}: {time.monotonic() - begun:.0f} s\n{done.stderr}", end="")
        assert done.returncode == status, f"galera-swarm {command}: {done.stdout}\n{done.stderr}"
        return done.stdout + (done.stderr if status else "")

    def start(self, command: str) -> EngineRun:
        return EngineRun(self.line(command), self.environment)
