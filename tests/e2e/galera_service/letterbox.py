"""A receiver for alerts, which prints each message as a line of JSON: mail by SMTP, posts by HTTP.

Runs in a container beside Alertmanager, and needs only aiosmtpd.
"""

import email
import email.policy
import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

MAIL_PORT, POST_PORT = 5587, 8000
USER, PASSWORD = "galera", "a-word-at-the-mail-server"


def print_json(**message: object) -> None:
    """Prints one line, unbuffered."""
    print(json.dumps(message), flush=True)


class Mails:
    """The SMTP handler, reachable only with TLS and a login."""

    async def handle_DATA(self, _server: SMTP, session: Session, envelope: Envelope) -> str:  # noqa: N802
        """Prints what people see of it."""
        content = envelope.content if isinstance(envelope.content, bytes) else b""
        mail = email.message_from_bytes(content, policy=email.policy.default)
        text = mail.get_body(("plain",))  # type: ignore[attr-defined]
        print_json(
            subject=str(mail["Subject"]),
            text=text.get_content() if text else "",
            parts=[part.get_content_type() for part in mail.walk()],
            to=envelope.rcpt_tos,
            tls=session.ssl is not None,
        )
        return "250 taken"


class Posts(BaseHTTPRequestHandler):
    """Accepts a POST to any path."""

    def do_POST(self) -> None:
        """Prints path and content."""
        content = self.rfile.read(int(self.headers["Content-Length"]))
        print_json(path=self.path, post=json.loads(content))
        self.send_response(200)
        self.end_headers()


def known(_server: SMTP, _session: Session, _envelope: Envelope, _how: str, login: object) -> AuthResult:
    """Authenticates the only user."""
    return AuthResult(success=login == LoginPassword(USER.encode(), PASSWORD.encode()), handled=False)


def main(certificate: str, key: str) -> None:
    """Serve until the container ends."""
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate, key)
    Controller(
        Mails(),
        hostname="0.0.0.0",  # noqa: S104 -- the container's own
        port=MAIL_PORT,
        tls_context=context,
        require_starttls=True,
        authenticator=known,
        auth_required=True,
        # aiosmtpd's LOGIN prompts differ from the usual ones, which Alertmanager insists on.
        auth_exclude_mechanism=["LOGIN"],
    ).start()
    HTTPServer(("", POST_PORT), Posts).serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
