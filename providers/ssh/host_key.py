"""The resource that waits until a new server has stopped rebooting, and records its host key."""

import time
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, UpdateResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.ssh.connection import connect, presented_host_key
from providers.ssh.errors import AccessDeniedError, SshError, UnreachableError
from providers.ssh.session import Session
from providers.ssh.target import Target
from providers.stateless import StatelessProvider, changed, whole, without_provider

#: A server that is up for longer than this is past the reboots of its provisioning (seconds).
SETTLED_UPTIME_SECONDS = 60.0
#: Seconds that a new server may take until SSH answers.
FIRST_CONTACT_SECONDS = 900
#: Seconds between two readings of the boot id of a server with less uptime.
READING_GAP_SECONDS = 1.0
#: Seconds that `refresh` waits for a server that may be down.
REFRESH_PATIENCE_SECONDS = 5.0
#: Seconds that a server may take to accept a new private key.
UPDATE_PATIENCE_SECONDS = 30.0


@dataclass(frozen=True, kw_only=True)
class HostKeyArgs:
    """The server, and how to reach it for the first time.

    server_id: the server's id in the cloud; a new server has a new host key.
    private_key: text of the SSH private key; a secret.
    timeout_seconds: how long SSH may take to answer.
    """

    server_id: pulumi.Input[str]
    host: pulumi.Input[str]
    private_key: pulumi.Input[str]
    port: pulumi.Input[int] = 22
    user: pulumi.Input[str] = "root"
    timeout_seconds: int = FIRST_CONTACT_SECONDS


class HostKeyProvider(StatelessProvider):
    """Trust on first use: records the first host key, and refuses any other."""

    REPLACEABLE: ClassVar = True
    INPUTS: ClassVar = inputs_of(HostKeyArgs)
    IDENTITY: ClassVar = ("server_id", "host")
    COMPARED: ClassVar = all_but(INPUTS, "timeout_seconds")

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Wait until SSH answers and the server does not restart any more.

        Raises UnreachableError or AccessDeniedError when it does not answer in time.
        """
        deadline = time.monotonic() + whole(props, "timeout_seconds", FIRST_CONTACT_SECONDS)
        while True:
            key, boot, uptime = _read_identity(_target(props), max(1.0, deadline - time.monotonic()))
            if uptime > SETTLED_UPTIME_SECONDS:
                break
            time.sleep(READING_GAP_SECONDS)
            again, boot_again, _ = _read_identity(_target(props, key), max(1.0, deadline - time.monotonic()))
            if (key, boot) == (again, boot_again):
                break
            if time.monotonic() > deadline:
                message = f"{props['host']} keeps restarting: look at its console in the cloud"
                raise UnreachableError(message)
        outs = {**without_provider(props), "host_key": key}
        return CreateResult(str(props["server_id"]), outs=outs)

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Store the new login. A new private key is tested before anything relies on it.

        Raises AccessDeniedError if the server refuses it, UnreachableError if the server does not answer.
        """
        outs = self.taken_over(_olds, _news)
        if changed(_olds.get("private_key"), _news.get("private_key")):
            try:
                _read_identity(_target(_news, outs.get("host_key")), UPDATE_PATIENCE_SECONDS)
            except AccessDeniedError as exc:
                message = (
                    f"{_news['host']} does not accept the stack's new SSH key: put the old one back into its"
                    " file, and replace it with `galera-swarm rotate-key`"
                )
                raise AccessDeniedError(message) from exc
        return UpdateResult(outs=outs)

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Keep the recorded key even if the server presents another; only a replacement changes it."""
        try:
            _read_identity(_target(props, props.get("host_key")), REFRESH_PATIENCE_SECONDS)
        except SshError as exc:
            return self.unseen(id_, props, exc)
        return self.found(id_, props)


class HostKey(ResourceOf[HostKeyArgs], module="ssh", name="HostKey"):
    """A server that has finished booting, and its SSH host key."""

    host_key: pulumi.Output[str]
    """"<type> <base64>", such as "ssh-ed25519 AAAA..."."""

    PROVIDER = HostKeyProvider
    SECRET_INPUTS = ("private_key",)


def _target(props: dict[str, Any], host_key: str | None = None) -> Target:
    return Target(
        host=str(props["host"]),
        port=whole(props, "port", 22),
        user=str(props.get("user") or "root"),
        private_key=str(props["private_key"]),
        host_key=host_key,
    )


def _read_identity(target: Target, patience_seconds: float) -> tuple[str, str, float]:
    """Return the host key, boot id and uptime in seconds."""
    with connect(target, deadline_seconds=patience_seconds) as session:
        return (presented_host_key(session), *_boot(session))


def _boot(session: Session) -> tuple[str, float]:
    output = session.must(
        "cat /proc/sys/kernel/random/boot_id /proc/uptime", doing="reading the boot id", timeout_seconds=15.0
    )
    boot, uptime = output.split("\n", 1)
    return boot, float(uptime.split()[0])
