"""`docker`: runs this machine's Docker client against a swarm manager.

The client's own `ssh://` takes no SSH options and cannot use sudo. So it gets a private Unix socket, whose
connections are relayed through the stack's login, with the recorded host key.
"""

import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import pairwise

from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.shell.compose_secrets import create_missing, secrets_of
from galera_swarm.cli.operations.shell.compose_warnings import check_compose_files
from providers.ssh import SshError

#: These would take the client to another daemon, or make it speak TLS to the socket.
_REDIRECTING = ("DOCKER_CONTEXT", "DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH")
_DEPLOYING = {("stack", "deploy"), ("stack", "up")}
_READING_COMPOSE = {*_DEPLOYING, ("stack", "config")}
_MANAGER_SECONDS = 40
#: Docker's clients 29.0 to 29.2 do not negotiate below this API version, but obey DOCKER_API_VERSION.
_LOWEST_NEGOTIATED = (1, 44)


def run_docker(stack: DeployedStack, words: Sequence[str]) -> int:
    """Run `docker WORDS`, and return its exit status. Raises OperationError, SshError or ToolError."""
    if not shutil.which("docker"):
        message = "this machine has no `docker` client; install it (a Docker daemon is not needed)"
        raise OperationError(message)
    reads_compose = not _READING_COMPOSE.isdisjoint(pairwise(words))
    outputs = stack.outputs(show_secrets=reads_compose)
    secrets = secrets_of(outputs) if reads_compose else []
    environment = {name: value for name, value in os.environ.items() if name not in _REDIRECTING}
    environment |= {secret.variable: secret.name for secret in secrets}
    with _manager(outputs) as manager:
        if not _DEPLOYING.isdisjoint(pairwise(words)):
            check_compose_files(words, environment, stack, manager, [*hosts(outputs)])
            create_missing(manager, secrets)
        environment = _api_version(manager) | environment
        with manager.openssh("docker system dial-stdio") as relay:
            return _run_client(words, environment, relay)


@contextmanager
def _manager(outputs: Outputs) -> Iterator[Host]:
    """Yield the first manager that reaches the swarm's leader."""
    servers = hosts(outputs)
    for name in outputs["swarm"]["managers"]:
        with servers[name].shared() as host:
            if not (problem := _problem_of(host)):
                yield host
                return
        print(f"skipping {name}: {problem}", file=sys.stderr)
    message = (
        "no swarm manager answers and has a leader; see docs/runbooks/servers.md. The Docker of a single"
        " server needs no leader: `galera-swarm ssh SERVER docker ps`"
    )
    raise OperationError(message)


def _problem_of(host: Host) -> str:
    try:
        done = host.run("docker node ls --quiet", stdin="", timeout_seconds=_MANAGER_SECONDS)
    except SshError as exc:
        return str(exc) or "SSH failed"
    return "" if done.ok else " ".join(done.stderr.split()) or "Docker does not answer"


def _api_version(manager: Host) -> dict[str, str]:
    """Return the variable that pins a client of release 29 or later to an old manager's API."""
    query = "docker version --format '{{.Server.APIVersion}}'"
    server = manager.run(query, stdin="", timeout_seconds=_MANAGER_SECONDS).stdout.strip()
    if not () < _numbers(server) < _LOWEST_NEGOTIATED:
        return {}
    client = subprocess.run(["docker", "--version"], capture_output=True, text=True, check=False).stdout
    return {"DOCKER_API_VERSION": server} if _numbers(client) >= (29,) else {}


def _numbers(text: str) -> tuple[int, ...]:
    found = re.search(r"(\d+)\.(\d+)", text)
    return tuple(map(int, found.groups())) if found else ()


def _run_client(words: Sequence[str], environment: dict[str, str], relay: Sequence[str]) -> int:
    # Only its owner can enter the directory. A socket's path has to be short.
    with tempfile.TemporaryDirectory(dir="/tmp") as directory, socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{directory}/docker.sock")
        listener.listen()
        listener.settimeout(0.1)
        client = subprocess.Popen(
            ["docker", *words],
            cwd=os.environ.get("GALERA_SWARM_STARTED_IN"),
            env=environment | {"DOCKER_HOST": f"unix://{directory}/docker.sock"},
        )
        children = [client]
        try:
            while (status := client.poll()) is None:
                # Ctrl-C also reaches the client, which needs its connections in order to stop a container.
                with suppress(TimeoutError, KeyboardInterrupt), listener.accept()[0] as connection:
                    end = connection.fileno()
                    children.append(subprocess.Popen(relay, stdin=end, stdout=end, start_new_session=True))
        finally:
            for child in children:
                child.kill()
                child.wait()
    return status if status >= 0 else 128 - status
