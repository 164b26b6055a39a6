"""Reaches a site's replicas over SSH, to run the installer in one and to request a page."""

import json
from collections.abc import Mapping
from http.client import HTTPException, HTTPResponse
from typing import TYPE_CHECKING, Any, cast

from providers.containers import list_containers
from providers.ssh import Session, SshError
from providers.wordpress.errors import WordPressError

if TYPE_CHECKING:
    import socket

#: Timeouts for a docker query, for the installation, and for one page.
READ_SECONDS, INSTALL_SECONDS, PAGE_SECONDS = 30.0, 120.0, 20.0
#: The installer's path in each replica, and the user that runs it.
INSTALLER, WEB_USER = "/opt/galera-swarm/install.php", "www-data"


def install(server: Session, services: Mapping[str, Any], order: Mapping[str, str]) -> dict[str, Any] | None:
    """Run the installer in a replica on this server and return its result. None if there is no replica.

    order: the site's settings, sent over stdin because of the password. Raises WordPressError on failure.
    """
    container = _container(server, services)
    if container is None:
        return None
    done = server.run(
        f"docker exec -i --user {WEB_USER} {container} php {INSTALLER}",
        stdin=json.dumps(dict(order)),
        timeout_seconds=INSTALL_SECONDS,
    )
    lines = done.stdout.strip().splitlines()
    if not done.ok or not lines or not lines[-1].startswith("{"):
        message = f"the installation of WordPress on {server.name} failed: {done.reason()}"
        raise WordPressError(message)
    return dict(json.loads(lines[-1]))


def _container(server: Session, services: Mapping[str, Any]) -> str | None:
    for service in services:
        found = server.must(
            f"{list_containers(service)} --filter status=running | head -n 1",
            doing=f"looking for a replica of {service}",
            timeout_seconds=READ_SECONDS,
        ).strip()
        if found:
            return found
    return None


def page_fault(server: Session, port: int) -> str:
    """Why the site does not answer on this server; empty if it does."""
    try:
        channel = server.open_channel("127.0.0.1", port)
    except SshError as exc:
        return str(exc)
    try:
        channel.settimeout(PAGE_SECONDS)
        channel.sendall(b"GET /wp-login.php HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        answer = HTTPResponse(cast("socket.socket", channel))
        answer.begin()
        # The login page redirects to HTTPS or to single sign-on, and to the installer if there is no site.
        serves = answer.status < 400 and "install.php" not in answer.getheader("Location", "")
        return "" if serves else f"{server.name}:{port} answers {answer.status} {answer.reason}"
    except (OSError, EOFError, HTTPException) as exc:
        return f"{server.name}:{port} does not answer: {exc or type(exc).__name__}"
    finally:
        channel.close()
