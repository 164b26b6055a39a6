"""The sandbox in tests: starting it, its orders, and the containers that are its servers."""

import fcntl
import http.client
import json
import os
import socket
import subprocess
import sys
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, TextIO

from galera_swarm.sandbox.cli import serving
from galera_swarm.sandbox.nodes.layout import GUEST_LABEL, checkout_layout
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.load_balancer import LoadBalancer
from galera_swarm.settings.model.servers import DEFAULT_OS

ROOT = Path(__file__).resolve().parents[2]
CONTROL = "http://127.0.0.1:18080/control"
_DOCKER_SOCKET = "/var/run/docker.sock"
_LOCKS = ROOT / ".tools"
#: Exists if a test run started the sandbox.
_BROUGHT_UP = _LOCKS / "e2e-sandbox"


def sandbox(*words: str, timeout: float = 900) -> subprocess.CompletedProcess[str]:
    """Run `python -m galera_swarm.sandbox …` to its end."""
    return subprocess.run(
        [sys.executable, "-m", "galera_swarm.sandbox", *words],
        cwd=ROOT,
        capture_output=True,
        text=True,
        timeout=timeout,
        check=False,
    )


def bring_images(*images: str, systems: Sequence[str] = (), timeout: float = 900) -> None:
    """Provide these images and operating systems in the running sandbox."""
    words = [f"--image={image}" for image in images] + [f"--os={system}" for system in systems]
    made = sandbox("up", *words, timeout=timeout)
    assert made.returncode == 0, f"an image is missing:\n{made.stdout}\n{made.stderr}"


def build_image(image: str) -> None:
    """Provide an image on this machine, without a sandbox."""
    made = sandbox("images", image, timeout=1800)
    assert made.returncode == 0, f"no image {image}:\n{made.stdout}\n{made.stderr}"


@contextmanager
def sandbox_up() -> Iterator[None]:
    """Keep the sandbox up for the block; one that already runs is left alone.

    Concurrent test runs share it, and the last one to finish stops it.
    """
    _LOCKS.mkdir(exist_ok=True)
    with (_LOCKS / "e2e-users.lock").open("w") as users:
        with alone():
            if _nobody_holds(users):
                _BROUGHT_UP.unlink(missing_ok=True)  # a sandbox left by a killed run may be in use by now
            fcntl.flock(users, fcntl.LOCK_SH)
            if not answers():
                images = (Database().effective_image, LoadBalancer().image, Backup().agent_image)
                started = sandbox("up", *(f"--image={image}" for image in images), "--os", DEFAULT_OS)
                output = f"the sandbox does not start:\n{started.stdout}\n{started.stderr}"
                assert started.returncode == 0, output
                _BROUGHT_UP.touch()
        try:
            yield
        finally:
            with alone():
                fcntl.flock(users, fcntl.LOCK_UN)
                if _BROUGHT_UP.exists() and _nobody_holds(users):
                    stopped = sandbox("down")
                    assert stopped.returncode == 0, stopped.stderr
                    _BROUGHT_UP.unlink()


@contextmanager
def alone() -> Iterator[None]:
    """Yield a lock around whatever concurrent test runs share."""
    _LOCKS.mkdir(exist_ok=True)
    with (_LOCKS / "e2e-turn.lock").open("w") as turn:
        fcntl.flock(turn, fcntl.LOCK_EX)
        yield


def _nobody_holds(users: TextIO) -> bool:
    try:
        fcntl.flock(users, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    fcntl.flock(users, fcntl.LOCK_UN)
    return True


def control(path: str, body: object = None, method: str | None = None) -> Any:
    """Return a request to the sandbox's control API; with a body, a command."""
    request = urllib.request.Request(
        f"{CONTROL}/{path}",
        data=None if body is None else json.dumps(body).encode(),
        method=method,
    )
    with urllib.request.urlopen(request, timeout=10) as answer:
        return json.load(answer)


def answers() -> bool:
    """Return whether the API of this checkout's sandbox answers; another checkout's does not count."""
    if serving.running(checkout_layout()) is None:
        return False
    try:
        control("health")
    except OSError:
        return False
    return True


def ordered(prefix: str) -> dict[str, int]:
    """Return how often each server with this name prefix was ever ordered, by host name."""
    counts: dict[str, int] = control("orders")["orderedByName"]
    return {name.split(".")[0]: count for name, count in counts.items() if name.startswith(prefix)}


def cancel_by_hand(guest: object) -> None:
    """Cancel a server behind the stack's back, which deletes its disks."""
    done = subprocess.run(
        [str(ROOT / ".venv" / "bin" / "slcli"), "-y", "vs", "cancel", str(guest)],
        env={**os.environ, "SLCLI_CONFIG": str(ROOT / ".sandbox" / "slcli.conf")},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def guests(prefix: str) -> list[str]:
    """Return the host names of existing guests, sorted, once for each guest."""
    return sorted(guest["hostname"] for guest in control("guests") if guest["hostname"].startswith(prefix))


@contextmanager
def faults(*scripts: dict[str, Any]) -> Iterator[None]:
    """Inject faults into the sandbox's API for the block."""
    control("faults", list(scripts))
    try:
        yield
    finally:
        control("faults", method="DELETE")


def docker(*words: str, timeout: float = 60) -> str:
    """Return the machine's own docker, on which the servers are containers."""
    done = subprocess.run(["docker", *words], capture_output=True, text=True, timeout=timeout, check=False)
    assert done.returncode == 0, f"docker {' '.join(words)}: {done.stderr}"
    return done.stdout.strip()


def inspect_container(name: str) -> Any:
    """Return what `docker inspect` prints. Tests poll this, and each start of `docker` takes 40 ms of CPU."""
    connection = http.client.HTTPConnection("docker")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        connection.sock.settimeout(60)
        connection.sock.connect(os.environ.get("DOCKER_HOST", "").removeprefix("unix://") or _DOCKER_SOCKET)
        connection.request("GET", f"/containers/{name}/json")
        answer = connection.getresponse()
        record = json.load(answer)
    assert answer.status == http.HTTPStatus.OK, f"docker inspect {name}: {record}"
    return record


def node_container(hostname: str) -> str:
    """Return the id of the container that is the server of that name."""
    numbers = [guest["id"] for guest in control("guests") if guest["hostname"] == hostname]
    assert len(numbers) == 1, f"{len(numbers)} servers are called {hostname}"
    return str(inspect_container(checkout_layout().container(numbers[0]))["Id"][:12])


def on_node(hostname: str, command: str) -> str:
    """Return the output of a shell command on a server, bypassing SSH and the firewall."""
    return docker("exec", node_container(hostname), "sh", "-c", command)


def seen_on(hostname: str) -> str:
    """Return what anybody on a server can read: command lines, environments, containers and their logs."""
    return on_node(
        hostname,
        "cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ 2>/dev/null;"  # processes end meanwhile
        " for c in $(docker ps -q); do docker logs $c 2>&1; docker inspect $c; done",
    )


def member_logs(hostname: str) -> str:
    """Return the last log lines of a server's members and load balancers, also exited ones, for a failed
    test.
    """
    return on_node(
        hostname,
        "for c in $(docker ps -aq --filter name=galera --filter name=load-balancer); do"
        " docker logs -t $c 2>&1 | grep -E 'galera-swarm: [^ ]|Shifting|inactive check|Server writer/'"
        " | tail -n 25;"
        " done | sort",
    )


def kill_database(hostname: str) -> None:
    """Kill the database process on a server with SIGKILL."""
    on_node(hostname, "kill -9 $(pidof mariadbd)")


def _halted_marker(container: str) -> Path:
    return checkout_layout().halted / str(inspect_container(container)["Config"]["Labels"][GUEST_LABEL])


def kill_servers(*containers: str) -> None:
    """Marks them as switched off, or the `sandbox up` of a test that runs alongside would boot them."""
    checkout_layout().halted.mkdir(exist_ok=True)
    for container in containers:
        _halted_marker(container).touch()
    docker("kill", *containers)


def boot_servers(*containers: str) -> None:
    """Undoes `kill_servers`."""
    for container in containers:
        _halted_marker(container).unlink()
    done = sandbox("up")
    assert done.returncode == 0, done.stderr
