"""Tests the alert receivers from the server that runs Alertmanager, without sending an alert."""

import http.client
import smtplib
import socket
import ssl
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any, ClassVar
from urllib.parse import quote, urlsplit

import pulumi
from pulumi.dynamic import DiffResult, Resource

from providers.arguments import all_but, inputs_of, props_of
from providers.ssh import Session, SshError, SshInputs, Target, connect, local_end
from providers.stateless import RepeatedProvider

#: Timeouts for the server, for each reply of a receiver, and for its whole test, which members wait for.
PATIENCE_SECONDS, REPLY_SECONDS, WHOLE_SECONDS = 60.0, 10.0, 30.0
#: The port with implicit TLS (RFC 8314).
_TLS_PORT = 465


@dataclass(frozen=True, kw_only=True)
class TriedReceiversArgs:
    """The receivers to test.

    ssh: to the server with Alertmanager. mail_server: `host:port`; None if no mail is sent.

    tls: whether STARTTLS is required. user, password: the mail server's login. sender, to: the mails'
    addresses. webhook: the URL, if there is one. services: the URLs of other receivers, by their keys.
    """

    ssh: SshInputs
    mail_server: str | None = None
    tls: bool = True
    user: str | None = None
    password: pulumi.Input[str] | None = None
    sender: str = ""
    to: Sequence[str] = ()
    webhook: pulumi.Input[str] | None = None
    services: Mapping[str, str] | None = None


class TriedReceiversProvider(RepeatedProvider):
    """Warns of receivers that do not answer. It never fails, since the stack itself is healthy."""

    ID: ClassVar = "tried"
    INPUTS: ClassVar = inputs_of(TriedReceiversArgs)
    COMPARED: ClassVar = all_but(INPUTS, "ssh")

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Repeat the test in every run for as long as a receiver fails."""
        if _olds.get("troubles"):
            return DiffResult(changes=True, replaces=[])
        return super().diff(_id, _olds, _news)

    def apply(self, props: dict[str, Any]) -> Mapping[str, Any]:
        """Test the receivers without sending anything."""
        return {"troubles": _test_receivers(props)}


class TriedReceivers(Resource, module="monitoring", name="TriedReceivers"):
    """The test of the alert receivers."""

    troubles: pulumi.Output[list[str]]
    """One sentence for each receiver that would not get alerts."""

    def __init__(
        self, name: str, args: TriedReceiversArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        secrets = ("password", "webhook", *(["services"] if args.services else []))
        super().__init__(TriedReceiversProvider(), name, props_of(args, TriedReceivers, *secrets), opts)


def _test_receivers(props: Mapping[str, Any]) -> list[str]:
    try:
        with connect(Target.from_inputs(props["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
            troubles = [*_troubles(server, props)]
    except SshError as exc:
        troubles = [f"the alert receivers could not be tested: {exc}"]
    for trouble in troubles:
        print(f"warning: {trouble}", file=sys.stderr)
    return troubles


def _troubles(server: Session, props: Mapping[str, Any]) -> Iterator[str]:
    remedy = "fix that, or change"
    if props.get("mail_server") and (reason := _mail_problem(server, props)):
        where = f"the mail server {props['mail_server']} does not accept alerts from {server.name}"
        yield f"{where}: {reason}; {remedy} monitoring.alerts.mail, and run `galera-swarm up` again"
    for key, url in {"webhook": props.get("webhook"), **(props.get("services") or {})}.items():
        if url and (reason := _webhook_problem(server, str(url))):
            where = f"the webhook at {urlsplit(str(url)).hostname} does not answer {server.name}"
            yield f"{where}: {reason}; {remedy} monitoring.alerts.{key}, and run `galera-swarm up` again"


def _tunnel_socket(server: Session, host: str, port: int) -> AbstractContextManager[socket.socket]:
    return local_end(server, host, port, timeout_seconds=REPLY_SECONDS, whole_seconds=WHOLE_SECONDS)


def _mail_problem(server: Session, props: Mapping[str, Any]) -> str:
    """Return why the server would refuse a mail, or "". A temporary error is fine: Alertmanager retries."""
    host, _, port = str(props["mail_server"]).rpartition(":")
    try:
        with _tunnel_socket(server, host, int(port)) as sock:
            client = _Client(sock, host, implicit_tls=int(port) == _TLS_PORT)
            if props.get("tls") and int(port) != _TLS_PORT:
                client.starttls(context=ssl.create_default_context())
            client.ehlo_or_helo_if_needed()
            # Alertmanager logs in only if the server offers AUTH. smtplib supports only ASCII passwords.
            if props.get("user") and client.has_extn("auth") and str(props["password"]).isascii():
                client.login(str(props["user"]), str(props["password"]))
            for address, (code, reply) in _envelope(client, props):
                if code >= 500:
                    return f"it refuses {address}: {reply.decode(errors='replace')}"
            client.quit()
    except smtplib.SMTPResponseException as exc:
        error = exc.smtp_error
        return (
            f"it answers {exc.smtp_code}"
            f" {error if isinstance(error, str) else error.decode(errors='replace')}"
        )
    except (OSError, EOFError, ValueError, SshError) as exc:  # SMTPException is an OSError
        return _error_text(exc)
    return ""


def _envelope(client: smtplib.SMTP, props: Mapping[str, Any]) -> Iterator[tuple[str, tuple[int, bytes]]]:
    sender, to = str(props["sender"]), [str(address) for address in props["to"]]
    # Non-ASCII addresses need the SMTPUTF8 extension (RFC 6531), which Alertmanager uses too.
    yield sender, client.mail(sender, () if "".join((sender, *to)).isascii() else ("SMTPUTF8",))
    for address in to:
        yield address, client.rcpt(address)
    client.rset()


class _Client(smtplib.SMTP):
    """An SMTP client on an existing socket."""

    def __init__(self, sock: socket.socket, host: str, *, implicit_tls: bool) -> None:
        self._tunnel_socket, self._implicit_tls = sock, implicit_tls
        super().__init__(host, local_hostname="localhost", timeout=REPLY_SECONDS)

    def _get_socket(self, host: str, _port: int, _timeout: float) -> socket.socket:
        if self._implicit_tls:
            return ssl.create_default_context().wrap_socket(self._tunnel_socket, server_hostname=host)
        return self._tunnel_socket


def _webhook_problem(server: Session, address: str) -> str:
    """Return why the webhook does not answer, or "". Any response to a HEAD request counts as an answer."""
    url = urlsplit(address)
    is_tls, host = url.scheme == "https", str(url.hostname)
    port = url.port or (443 if is_tls else 80)
    try:
        with _tunnel_socket(server, host, port) as sock:
            client = http.client.HTTPConnection(host, port)
            client.sock = (
                ssl.create_default_context().wrap_socket(sock, server_hostname=host) if is_tls else sock
            )
            # Python would reject a non-ASCII path with an error that quotes it, including its secret key.
            client.request("HEAD", quote(url.path, safe="/%:;@&=+$,!*'()~") or "/")
            client.getresponse()
    except (OSError, EOFError, ValueError, SshError, http.client.HTTPException) as exc:
        return _error_text(exc)
    return ""


def _error_text(exc: Exception) -> str:
    return " ".join(str(exc).split()) or type(exc).__name__
