"""A member's container in a temporary directory. Scripts run in this machine's bash, with fake programs."""

import re
import subprocess
from pathlib import Path

from providers.ssh import Completed, Session
from tests.unit.services.image import system_programs


class FakeContainer(Session):
    """Runs what `in_member` sends, with the container's paths moved below `root`.

    program: stands for /opt/galera-swarm. edits: further texts to replace in a script.
    """

    def __init__(self, root: Path, program: Path | None = None) -> None:
        self.name, self.root, self.program = "db-1", root, program or root / "program"
        self.run_dir, self.keep = root / "shm" / "galera-swarm", root / "data" / ".galera-swarm"
        self.secrets, self.log = root / "secrets", root / "log"
        for directory in (self.run_dir, self.keep / "peers", self.secrets, self.program, root / "bin"):
            directory.mkdir(parents=True, exist_ok=True)
        for account in ("root", "monitor"):
            (self.secrets / f"galera_{account}_password").write_text(f"{account}-secret\n")
        self.edits = {
            "/opt/galera-swarm": str(self.program),
            "/dev/shm": str(root / "shm"),
            "/run/secrets": str(self.secrets),
        }
        self.environment = {"PATH": f"{root / 'bin'}:{system_programs()}", "root": str(root)}
        self.fake("chown", "exit 0")

    def fake(self, name: str, body: str, directory: str = "bin") -> None:
        path = self.root / directory / name
        path.write_text(f"#!/bin/bash\n{body}\n")
        path.chmod(0o755)

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        script = re.sub("|".join(map(re.escape, self.edits)), lambda found: self.edits[found[0]], stdin or "")
        done = subprocess.run(
            ["bash", "-s"], input=script, capture_output=True, text=True, env=self.environment, check=False
        )
        return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)
