"""The Docker provider: the first manager's API over SSH, never TCP, independent of the user's shell.

For unset arguments the provider reads the environment, and OpenSSH reads `~/.ssh/config`. An argument that is
set but empty keeps the provider from reading the environment.
"""

import os
import socket
from collections.abc import Mapping
from pathlib import Path

import pulumi
import pulumi_docker as docker

from components.server import Server

#: The output that records whether the provider ignores user settings. Older stacks lack it and keep their
#: provider as it is, since extra arguments would show as a change.
RECORD = "userSettings"
IGNORED = "ignored"

#: Variables that redirect the provider: a context overrides the host, and certificates override SSH.
_MISLEADING = (
    "DOCKER_CONTEXT",
    "DOCKER_CERT_PATH",
    "DOCKER_CA_MATERIAL",
    "DOCKER_CERT_MATERIAL",
    "DOCKER_KEY_MATERIAL",
)
_AGENT_SECONDS = 5


def swarm_api(
    first: Server, deployed: pulumi.StackReference, opts: pulumi.ResourceOptions
) -> docker.Provider:
    """Return the Docker provider for all swarm objects. `deployed` has the last deployment's outputs."""
    isolated = _ignores_user_settings(deployed)
    pulumi.export(RECORD, isolated.apply(lambda yes: IGNORED if yes else None))
    empty = isolated.apply(lambda yes: "" if yes else None)
    return docker.Provider(
        "docker",
        host=first.machine.docker_host,
        ssh_opts=first.machine.docker_options(isolated),
        context=empty,
        cert_path=empty,
        ca_material=empty,
        cert_material=empty,
        key_material=empty,
        opts=opts,
    )


def _ignores_user_settings(deployed: pulumi.StackReference) -> pulumi.Output[bool]:
    """Return whether the provider ignores user settings: in a new stack, in one that already did, and
    whenever the environment would redirect an older stack's provider to another daemon.
    """
    is_redirected = any(os.environ.get(name) for name in _MISLEADING)
    return pulumi.Output.all(deployed.get_output("servers"), deployed.get_output(RECORD)).apply(
        lambda known: is_redirected or known[0] is None or known[1] == IGNORED
    )


def check_environment(environment: Mapping[str, str]) -> None:
    """Raise RunError for environment variables that would fail the run halfway. The published plugins read
    them regardless of their arguments."""
    found = {name: why for name, why in _environment_problems(environment).items() if why}
    if found:
        message = (
            f"Pulumi's plugins would fail halfway with what this shell has set: {'; '.join(found.values())}."
            f" Nothing was touched; run `unset {' '.join(found)}` and repeat the command."
        )
        raise pulumi.RunError(message)


def _environment_problems(environment: Mapping[str, str]) -> dict[str, str | None]:
    agent, host = environment.get("SSH_AUTH_SOCK"), environment.get("DOCKER_HOST")
    certificates = environment.get("DOCKER_CERT_PATH")
    needed = ["cert.pem", "key.pem", *(["ca.pem"] if environment.get("DOCKER_TLS_VERIFY") else [])]
    return {
        "SSH_AUTH_SOCK": f"no SSH agent answers at SSH_AUTH_SOCK={agent}"
        if agent and not _listens(agent)
        else None,
        "DOCKER_CERT_PATH": f"DOCKER_CERT_PATH={certificates} lacks one of {', '.join(needed)}"
        if certificates and not all((Path(certificates) / name).is_file() for name in needed)
        else None,
        "DOCKER_HOST": f"DOCKER_HOST={host} is not a valid address, such as unix:///var/run/docker.sock"
        if host and "://" not in host
        else None,
    }


def _listens(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as agent:
        agent.settimeout(_AGENT_SECONDS)
        try:
            agent.connect(path)
        except OSError:
            return False
    return True
