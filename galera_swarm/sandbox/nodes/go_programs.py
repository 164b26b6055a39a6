"""Compiles the Go programs of a sandbox image (etcd, Consul) that images.py could not pull."""

import os
import shutil
import subprocess
from pathlib import Path

from galera_swarm.sandbox.nodes.docker_cli import last_line
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import ImageSource

BUILD_SECONDS = 1800.0
# Skip the debug information that the linker strips anyway. Garbage collection is off below, also for speed.
_FLAGS = ("-mod=readonly", "-modcacherw", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w")


def build_context(source: ImageSource, target: Path) -> None:
    """Fill `target` with the image's files and its Go programs (the `tool` lines of its go.mod).

    The programs are static, so the image needs no C library. The environment decides where Go keeps its
    caches, which stay writable so that they can be deleted. Raises HostError with the remedy.
    """
    go = shutil.which("go")
    if go is None:
        message = f"The image {source.tag} is built from Go modules, and there is no go command; install Go."
        raise HostError(message)
    shutil.copytree(source.path, target, dirs_exist_ok=True)
    done = subprocess.run(
        [go, "build", *_FLAGS, f"-o={target}/", "tool"],
        cwd=target / (source.modules or "."),
        env=os.environ | {"CGO_ENABLED": "0", "GOGC": "off", "GOMEMLIMIT": "1GiB"},
        capture_output=True,
        check=False,
        timeout=BUILD_SECONDS,
    )
    if done.returncode != 0:
        message = f"Cannot build the programs of the image {source.tag}: {last_line(done.stderr)}"
        raise HostError(message)
