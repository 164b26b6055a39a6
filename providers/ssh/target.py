"""How to reach a server over SSH: `SshInputs` as a resource input, and `Target` inside a provider."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypedDict

from providers.ssh.agent import read_key

if TYPE_CHECKING:
    import pulumi


class _SshInputsRequired(TypedDict):
    host: pulumi.Input[str]
    privateKey: pulumi.Input[str]


class SshInputs(_SshInputsRequired, total=False):
    """The `ssh` input of every resource that works on a server. Only `privateKey` is a secret.

    It is empty for the user's own key, which is read when it is needed: `keyFile`, or else the agent's keys
    and the default files.

    Wrapping the whole object as a secret would hide changes of the address in previews.
    """

    port: pulumi.Input[int]
    user: pulumi.Input[str]
    hostKey: pulumi.Input[str]
    keyFile: pulumi.Input[str]
    jump: pulumi.Input[Mapping[str, Any]]
    tunnel: pulumi.Input[Sequence[str] | None]


@dataclass(frozen=True, kw_only=True)
class Target:
    """A server's SSH endpoint, and the credentials for it.

    private_key: empty to log in through the SSH agent, or else with the default key files.
    agent_key: the only agent key to offer, as "<type> <base64>"; None offers all of them.
    host_key: "<type> <base64>" as recorded at first contact; None only for that contact.
    user: users other than root run commands through sudo.
    jump: the jump host through which the server is reached.
    tunnel: a command that reaches sshd through a shared connection (`tunnel.py`); it replaces `jump`.
    """

    host: str
    private_key: str = field(repr=False)
    host_key: str | None = None
    user: str = "root"
    port: int = 22
    agent_key: str | None = None
    jump: Target | None = None
    tunnel: tuple[str, ...] = ()

    @classmethod
    def from_inputs(cls, m: Mapping[str, Any]) -> Target:
        """Build a target from the `ssh` input as a provider receives it, with numbers as floats.

        Raises AccessDeniedError when its key file cannot be read. Providers run in the project's directory.
        """
        private_key, agent_key = str(m["privateKey"]), m.get("agentKey") or None
        if m.get("keyFile"):
            private_key, agent_key = read_key(Path(m["keyFile"]).expanduser())
        return cls(
            host=str(m["host"]),
            private_key=private_key,
            host_key=m.get("hostKey") or None,
            user=str(m.get("user") or "root"),
            port=int(m.get("port") or 22),
            agent_key=agent_key,
            jump=cls.from_inputs(m["jump"]) if m.get("jump") else None,
            tunnel=tuple(m.get("tunnel") or ()),
        )

    def __str__(self) -> str:
        return f"{self.host}:{self.port}" if self.port != 22 else self.host
