"""Key `servers.existing`: servers that are there already, and are reached over SSH."""

import re
from typing import Annotated, NamedTuple

from pydantic import Field

from galera_swarm.settings.model.section import Section

_JUMP_HOST = re.compile(
    r"(?:(?P<user>\S+)@)?(?:\[(?P<v6>[^\]]+)\]|(?P<host>[^:@\s]+))(?::(?P<port>\d{1,5}))?"
)


class JumpHost(NamedTuple):
    """The parts of `jumpHost`."""

    user: str
    host: str
    port: int


class ExistingServer(Section):
    """One server that the stack uses and does not own."""

    name: Annotated[str, Field(json_schema_extra={"required": True})] = ""
    """Name of the server in the stack, such as `db-1`. The server's own host name is not changed."""

    host: Annotated[str, Field(json_schema_extra={"required": True})] = ""
    """IP address or DNS name at which SSH answers."""

    port: Annotated[int, Field(ge=1, le=65535)] = 22
    """SSH port."""

    user: str = "root"
    """SSH user: root, or a user with passwordless sudo."""

    key_file: str | None = None
    """Private SSH key, relative to the project or beginning with `~`. A key with a passphrase is used through
    the SSH agent. Default: the keys of the agent, then `~/.ssh/id_ed25519`, `id_ecdsa` and `id_rsa`."""

    jump_host: str | None = None
    """Jump host through which SSH reaches the server, as `[user@]host[:port]`. The default user is the
    server's."""

    host_key: str | None = None
    """The server's public SSH host key, such as `ssh-ed25519 AAAA…`. Default: the key seen at first contact.
    Set it after a reinstall to accept the new key."""

    private_ip: str | None = None
    """IPv4 address on one of the server's interfaces, used by the other servers and by clients. Default: the
    address on which the SSH connection arrives."""

    data_disk: str | None = None
    """Empty disk to format and mount at /var/lib/docker, such as `/dev/sdb`. Without it no disk is
    touched."""

    datacenter: str | None = None
    """Any name for the server's location. Members with the same name share a Galera segment."""

    @property
    def jump(self) -> JumpHost | None:
        """Return `jumpHost` in its parts; None without one, or if it is malformed."""
        found = _JUMP_HOST.fullmatch(self.jump_host or "")
        if found is None:
            return None
        return JumpHost(found["user"] or self.user, found["v6"] or found["host"], int(found["port"] or 22))

    @property
    def pinned_host_key(self) -> str | None:
        """Return `hostKey` as "<type> <base64>", also if pasted from `ssh-keyscan` or a `.pub` file."""
        found = re.findall(r"(?<!\S)((?:ssh|ecdsa)-\S+)\s+(AAAA[A-Za-z0-9+/]+=*)(?!\S)", self.host_key or "")
        found.sort(key=lambda key: key[0] == "ssh-rsa")  # which the command plugin cannot verify
        return " ".join(found[0]) if found else None
