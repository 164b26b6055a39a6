"""What a request reports when Docker or the member fails. The server's `docker` is a fake."""

import subprocess
from dataclasses import dataclass
from pathlib import Path

from providers.members.requests import Container, ask
from providers.ssh import Completed


@dataclass
class FakeServer:
    """docker: the body of that program."""

    directory: Path
    docker: str

    def run(self, command: str, *, stdin: str, timeout_seconds: float) -> Completed:
        (program := self.directory / "docker").write_text(f"#!/bin/sh\n{self.docker}\n")
        program.chmod(0o755)
        done = subprocess.run(
            ["sh", "-c", command],
            input=stdin,
            capture_output=True,
            text=True,
            env={"PATH": f"{self.directory}:/usr/bin:/bin"},
            timeout=timeout_seconds,
            check=False,
        )
        return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)


def test_a_container_on_which_docker_hangs_is_silent_and_its_server_is_not(tmp_path: Path) -> None:
    """Docker holds a container's lock while its disk hangs, and `inspect` waits for that too."""
    assert ask(FakeServer(tmp_path, "exec sleep 30"), Container("c"), "state", seconds=1).is_silent


def test_a_failure_does_not_quote_the_reply(tmp_path: Path) -> None:
    """The server's options may hold a user's password."""
    docker = """[ "$1" = inspect ] || { printf 'JSON\\n{"options": ["--token=hunter2"'; exit 143; }"""
    reply = ask(FakeServer(tmp_path, docker), Container("c"), "logins", accounts=[])
    assert (reply.failure, reply.is_silent) == ("exit status 143", True)
