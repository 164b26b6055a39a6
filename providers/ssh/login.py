"""How a user logs in to a server. It holds no secret, so that stack outputs can carry it."""

import re
import shlex
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from providers.ssh.agent import DEFAULT_KEYS, read_key
from providers.ssh.target import Target
from providers.ssh.tunnel import STARTER, socket_path

_CONNECT_SECONDS = 20


@dataclass(frozen=True, kw_only=True)
class Login:
    """One hop, and the jump host in front of it.

    key_file: as the user wrote it, relative to the project or beginning with `~`; None for the SSH agent
        and the default files.
    host_key: "<type> <base64>"; None only before the first contact.
    tunnel: "[address]:port" of sshd as the server itself reaches it, if its firewall limits new connections.
    """

    address: str
    port: int = 22
    user: str = "root"
    key_file: str | None = None
    host_key: str | None = None
    jump: Login | None = None
    tunnel: str | None = None

    @classmethod
    def from_output(cls, told: Mapping[str, Any]) -> Login:
        """Build a login from the result of `as_output`."""
        return cls(
            address=told["address"],
            port=int(told.get("port") or 22),
            user=told.get("user") or "root",
            key_file=told.get("keyFile"),
            host_key=told.get("hostKey"),
            jump=cls.from_output(told["jumpHost"]) if told.get("jumpHost") else None,
            tunnel=told.get("tunnel"),
        )

    def as_output(self) -> dict[str, Any]:
        """Return the keys of an entry of the stack output `access.hosts`."""
        return {
            "address": self.address,
            "port": self.port,
            "user": self.user,
            "hostKey": self.host_key,
            **({"keyFile": self.key_file} if self.key_file else {}),
            **({"jumpHost": self.jump.as_output()} if self.jump else {}),
            **({"tunnel": self.tunnel} if self.tunnel else {}),
        }

    def as_inputs(self) -> dict[str, Any]:
        """Return the `ssh` input of a resource. It names no key that the stack file does not name."""
        login = {"host": self.address, "port": self.port, "user": self.user, "hostKey": self.host_key}
        key = {"privateKey": "", "keyFile": self.key_file or ""}
        tunnel = {"tunnel": list(self.tunnel_command(None))} if self.tunnel else {}
        return {**login, **key, **tunnel, **({"jump": self.jump.as_inputs()} if self.jump else {})}

    def key_path(self, root: Path) -> Path | None:
        """Return the key file on this workstation; `root` is the project."""
        return root / Path(self.key_file).expanduser() if self.key_file else None

    def target(self, root: Path) -> Target:
        """Return the target for `connect`. Raises AccessDeniedError when the key file cannot be read."""
        path = self.key_path(root)
        text, agent_key = read_key(path) if path else ("", None)
        return Target(
            host=self.address,
            port=self.port,
            user=self.user,
            private_key=text,
            agent_key=agent_key,
            host_key=self.host_key,
            jump=self.jump.target(root) if self.jump else None,
            tunnel=self.tunnel_command(root),
        )

    def tunnel_command(self, root: Path | None) -> tuple[str, ...]:
        """Return a command that connects its stdin and stdout to sshd through the tunnel; empty without one.

        The tunnel is one shared SSH connection, through which each client logs in again (tunnel.py).
        """
        if not self.tunnel:
            return ()
        options = (*replace(self, tunnel=None).openssh_options(root), "-W", self.tunnel, *self.destination)
        return ("sh", "-c", STARTER, str(root or "."), self.shared_socket, *options)

    @property
    def shared_socket(self) -> str:
        """Return the ControlPath.

        It depends on the jump host, since private addresses may repeat behind others.
        """
        return socket_path(
            " ".join(f"{login.user}@{login.address}:{login.port}" for login in (self, self.jump) if login)
        )

    def openssh_options(
        self, root: Path | None, overrides: Callable[[Login], list[str]] = lambda _: []
    ) -> list[str]:
        """Return the options with which OpenSSH 8.5 or newer logs in like this, whatever the user's SSH
        config says.

        User, address and port are not among them. Without `root` they hold no path of this workstation, and
        work in the project's directory. `overrides` gives each hop options that take precedence.
        """
        options = {
            **({"IdentitiesOnly": "yes"} if self.key_file else {}),
            "BatchMode": "yes",
            "ConnectTimeout": str(_CONNECT_SECONDS),
            "LogLevel": "ERROR",
            "PreferredAuthentications": "publickey",
            "ServerAliveInterval": "15",
            "StrictHostKeyChecking": "yes",
            "UserKnownHostsFile": "/dev/null",
            "GlobalKnownHostsFile": "/dev/null",
            "KnownHostsCommand": f"/bin/echo * {self.host_key}",
        }
        if self.tunnel:
            options["ProxyCommand"] = shlex.join(self.tunnel_command(root)).replace("%", "%%")
        elif self.jump:
            jump = ["ssh", *self.jump.openssh_options(root, overrides), *self.jump.destination]
            through = [*jump[:-1], "-W", f"[{self.address}]:{self.port}", jump[-1]]
            options["ProxyCommand"] = shlex.join(through).replace("%", "%%")
        keys = [identity_option(file, root) for file in ([self.key_file] if self.key_file else DEFAULT_KEYS)]
        given = [*overrides(self), *keys, *(f"{name}={value}" for name, value in options.items())]
        return ["-F", "/dev/null", *(word for option in given for word in ("-o", option))]

    @property
    def destination(self) -> list[str]:
        """Return the last arguments of `ssh` before the command."""
        return ["-p", str(self.port), "-l", self.user, self.address]

    @property
    def url(self) -> str:
        """Return the URL for the Docker client."""
        address = f"[{self.address}]" if ":" in self.address else self.address
        return f"ssh://{self.user}@{address}:{self.port}"

    def __str__(self) -> str:
        port = "" if self.port == 22 else f":{self.port}"
        return f"{self.user}@{self.address}{port}"


def identity_option(file: str, root: Path | None) -> str:
    """Return OpenSSH's option for a key file.

    OpenSSH takes `~` from the user database, and Python from HOME.
    """
    path = str(root / Path(file).expanduser()) if root else re.sub("^~/", "${HOME}/", file)
    return 'IdentityFile="{}"'.format(path.replace("%", "%%"))
