"""The setup step that provides a Docker daemon for the sandbox, the local imitation of SoftLayer.

A running daemon is never touched. Otherwise the distribution's package is installed and started.
"""

import http.client
import os
import platform
import socket
import subprocess
import threading
import time
from pathlib import Path

from galera_swarm.workstation.checkout import TOOLS
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install.packages import missing, provide
from galera_swarm.workstation.install.steps import Step, logged

#: What the sandbox needs besides Python.
PROGRAMS = ("docker", "dockerd", "iptables", "losetup")
#: Access to Docker is not enough: the sandbox attaches disks and enters its servers' networks.
AS_ROOT = "sudo make up; or deploy to your own servers, which needs no root: Pulumi.prod.yaml.example"
PID_FILE = TOOLS / "dockerd.pid"
LOG_FILE = TOOLS / "dockerd.log"
_SOCKET = Path("/var/run/docker.sock")
_START_SECONDS = 90
#: The pid files of dockerd and its containerd, and the program that each should refer to.
_PID_FILES = {
    Path("/var/run/docker.pid"): "dockerd",
    Path("/var/run/docker/containerd/containerd.pid"): "containerd",
}


def step() -> Step:
    """Return the step that provides a running Docker daemon."""
    return Step(
        name="docker",
        what="Docker engine",
        usual_seconds=45,
        key=lambda: " ".join(PROGRAMS),
        present=lambda: not missing(PROGRAMS[:1]) and answers(),
        run=_provide,
        needs=_require_permission,
    )


def answers() -> bool:
    """Return whether a Docker daemon answers at the address that this user's client would use."""
    host = os.environ.get("DOCKER_HOST", "")
    if host and not host.startswith("unix://"):
        try:
            done = subprocess.run(["docker", "version"], capture_output=True, timeout=30, check=False)
        except FileNotFoundError, subprocess.TimeoutExpired:
            return False
        return done.returncode == 0
    connection = _UnixConnection(host.removeprefix("unix://") or str(_SOCKET))
    try:
        connection.request("GET", "/_ping")
        return connection.getresponse().status == 200
    except PermissionError as exc:
        message = f"this user may not use the Docker engine at {connection.path}"
        raise ToolError(message, AS_ROOT) from exc
    except OSError, http.client.HTTPException:
        return False
    finally:
        connection.close()


def _require_permission() -> None:
    if platform.system() != "Linux":
        message = "the sandbox runs only on Linux"
        raise ToolError(message, "deploy to your own servers: Pulumi.prod.yaml.example")
    if answers():
        return
    host = os.environ.get("DOCKER_HOST", "")
    if host and Path(host.removeprefix("unix://")).resolve() != _SOCKET.resolve():
        # The client would not use a daemon that we start here.
        message = f"no Docker engine answers at {host}, which DOCKER_HOST names"
        raise ToolError(message, "unset DOCKER_HOST")
    if os.geteuid() == 0:
        return
    absent = missing(PROGRAMS)
    lack = f"this user cannot install one (missing: {', '.join(absent)})" if absent else "none runs"
    message = f"no Docker engine answers, and {lack}; the sandbox needs root in any case"
    raise ToolError(message, AS_ROOT)


def _provide() -> str:
    if answers():
        return f"already running; its client: {provide('docker', ['docker'])}"
    installed = provide("docker", PROGRAMS)
    return f"{installed}; {_start()}"


def _start() -> str:
    if answers():
        return "started by its package"
    if Path("/run/systemd/system").is_dir():
        logged("docker", "systemctl", "start", "docker")
        _await_answer(None)
        return "started by systemd"
    for file, program in _PID_FILES.items():
        clear_stale(file, program)
    with LOG_FILE.open("a") as log:
        process = subprocess.Popen(
            ["dockerd"], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
        )
    PID_FILE.write_text(f"{process.pid}\n")
    _await_answer(process)
    return f"started as process {process.pid}, log in {LOG_FILE}"


def clear_stale(file: Path, program: str, proc: Path = Path("/proc")) -> None:
    """Remove a pid file whose process is gone, or whose pid now belongs to another program.

    A killed daemon leaves the file behind, and the next one would mistake that process for a running daemon.
    """
    try:
        running = (proc / file.read_text().strip() / "comm").read_text().strip()
    except OSError:
        running = ""
    if running != program:
        file.unlink(missing_ok=True)


def _await_answer(process: subprocess.Popen[bytes] | None) -> None:
    pause = threading.Event()
    deadline = time.monotonic() + _START_SECONDS
    while not answers():
        if process is not None and process.poll() is not None:
            tail = "\n".join(LOG_FILE.read_text(errors="replace").splitlines()[-10:])
            message = f"dockerd exited at once; the end of {LOG_FILE}:\n{tail}"
            raise ToolError(message)
        if time.monotonic() > deadline:
            message = f"the Docker engine does not answer {_START_SECONDS} s after its start"
            raise ToolError(message, f"tail {LOG_FILE}" if process else "journalctl -u docker")
        pause.wait(0.2)


class _UnixConnection(http.client.HTTPConnection):
    """HTTP over a Unix socket."""

    def __init__(self, path: str) -> None:
        super().__init__("localhost", timeout=10)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(10)
        self.sock.connect(self.path)
