"""The commands `sandbox logs` and `sandbox ssh`, for the containers that act as the sandbox's servers."""

import os
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_ssh_private_key

from galera_swarm.sandbox.cli.directory import Server, find
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.layout import Layout, checkout_layout

HOST_KEY = "/etc/ssh/ssh_host_ed25519_key.pub"
AUTHORIZED_KEYS = "/root/.ssh/authorized_keys"


def logs(options: SimpleNamespace) -> int:
    """Show the last log lines of a server (console and Docker daemon), of the API, or of the registry."""
    layout, docker = checkout_layout(), Docker()
    if options.node == "api":
        if not layout.api_log.exists():
            message = "The API has no log yet; start it with 'galera-swarm sandbox up'."
            raise HostError(message)
        follow = ["--follow"] if options.follow else []
        return _interactive(["tail", f"--lines={options.tail}", *follow, str(layout.api_log)])
    if options.node == "registry":
        name = layout.registry_container
    else:
        name = layout.container(find(docker, layout, options.node).guest_id)
    follow = ["--follow"] if options.follow else []
    return _interactive([docker.program, "logs", f"--tail={options.tail}", *follow, name])


def ssh(options: SimpleNamespace) -> int:
    """Log in to a server as root with its stack's key, or through the console without a key or SSH client."""
    layout, docker = checkout_layout(), Docker()
    server = find(docker, layout, options.node)
    words: list[str] = options.command[1:] if options.command[:1] == ["--"] else options.command
    key = None
    if not options.console:
        key = Path(options.identity) if options.identity else _key_of(docker, layout, server)
        if key is None or shutil.which("ssh") is None:
            lacking = f"a key in .secrets/ for {server.hostname}" if key is None else "an ssh client"
            print(f"sandbox: cannot find {lacking}; using the server's console", file=sys.stderr)
            key = None
    if key is None:
        return _interactive(console_command(docker, layout, server, words, terminal=sys.stdin.isatty()))
    _remember_host_key(docker, layout, server)
    return _interactive(ssh_command(layout, server, key, words))


def _key_of(docker: Docker, layout: Layout, server: Server) -> Path | None:
    """Return the stack's key that the server accepts.

    Only that key is offered: sshd hangs up after six wrong keys.
    """
    keys = sorted(layout.checkout.glob(".secrets/*/ssh_*"))
    if not keys:
        return None
    purpose = f"read the authorized keys of {server.fqdn}"
    authorized = docker.run(
        "exec", layout.container(server.guest_id), "cat", AUTHORIZED_KEYS, purpose=purpose
    )
    words = {word for line in authorized.splitlines() for word in line.split()}
    return next((key for key in keys if public_part(key) in words), None)


def public_part(key: Path) -> str | None:
    """Return a private key's public part in base64, as in `authorized_keys`.

    The result is None if the file is not a key.
    """
    try:
        private = load_ssh_private_key(key.read_bytes(), password=None)
    except ValueError, TypeError, OSError:
        return None
    return private.public_key().public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH).decode().split()[1]


def ssh_command(layout: Layout, server: Server, key: Path, words: list[str]) -> list[str]:
    """Return the SSH command line, which accepts only the host key that the server really has."""
    return [
        "ssh",
        "-F",
        "none",
        "-i",
        str(key),
        "-o",
        "IdentitiesOnly=yes",
        "-o",
        f"UserKnownHostsFile={layout.known_hosts}",
        "-o",
        "GlobalKnownHostsFile=none",
        "-o",
        "StrictHostKeyChecking=yes",
        "-o",
        "LogLevel=ERROR",
        f"root@{server.address}",
        *(["--", *words] if words else []),
    ]


def console_command(
    docker: Docker, layout: Layout, server: Server, words: list[str], *, terminal: bool
) -> list[str]:
    """Return the command line that enters the server's container."""
    flags = ["--interactive", *(["--tty"] if terminal else [])]
    inside = ["bash", "-lc", " ".join(words)] if words else ["bash", "-l"]
    return [docker.program, "exec", *flags, layout.container(server.guest_id), *inside]


def _remember_host_key(docker: Docker, layout: Layout, server: Server) -> None:
    """Record the host key from the server's disk; a reloaded server has a new key at its old address."""
    purpose = f"read the host key of {server.fqdn}"
    key = docker.run("exec", layout.container(server.guest_id), "cat", HOST_KEY, purpose=purpose)
    known = layout.known_hosts.read_text().splitlines() if layout.known_hosts.exists() else []
    lines = [line for line in known if line.split(" ", 1)[0] != server.address]
    lines.append(f"{server.address} {' '.join(key.split()[:2])}")
    fresh = layout.known_hosts.with_suffix(f".{os.getpid()}")
    fresh.write_text("".join(f"{line}\n" for line in lines))
    fresh.rename(layout.known_hosts)


def _interactive(words: list[str]) -> int:
    """Run a command on this terminal."""
    return subprocess.run(words, check=False).returncode
