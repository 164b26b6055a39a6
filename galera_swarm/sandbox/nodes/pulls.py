"""Pulls the sandbox's images, and gives up quickly if no registry answers, so that they can be built."""

import os
import subprocess
import tempfile
import time

from galera_swarm.sandbox.nodes.docker_cli import Docker, last_line
from galera_swarm.sandbox.nodes.layout import Layout
from galera_swarm.sandbox.nodes.progress import Progress

FIRST_OUTPUT_SECONDS = 15.0
"""A pull that has printed nothing by then counts as unreachable."""
PULL_SECONDS = 900.0


class Pulls:
    """Pulls images into this machine's Docker, and records them for `down --images`."""

    def __init__(self, docker: Docker, layout: Layout, progress: Progress) -> None:
        self._docker = docker
        self._layout = layout
        self._progress = progress

    def pull(self, name: str) -> str | None:
        """Pull the image. Returns None, or the reason why that failed."""
        with self._progress.during(f"pulling {name}"):
            reason = self._pulled(name)
        if reason is not None:
            self._progress.show(f"no registry serves {name} ({reason})")
        return reason

    def _pulled(self, name: str) -> str | None:
        with tempfile.TemporaryFile() as stdout, tempfile.TemporaryFile() as stderr:
            process = subprocess.Popen(
                [self._docker.program, "pull", name],
                stdin=subprocess.DEVNULL,
                stdout=stdout,
                stderr=stderr,
            )
            began = time.monotonic()
            while process.poll() is None:
                limit = PULL_SECONDS if os.fstat(stdout.fileno()).st_size else FIRST_OUTPUT_SECONDS
                if time.monotonic() - began > limit:
                    process.kill()
                time.sleep(0.05)
            if process.returncode == 0:
                with self._layout.fetched.open("a") as stream:
                    stream.write(f"{name}\n")
                return None
            stderr.seek(0)
            return last_line(stderr.read()) if process.returncode > 0 else "it does not answer"
