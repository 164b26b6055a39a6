"""Checks quickly and anonymously whether a registry has an image, before servers are ordered.

It follows the OCI distribution specification: `HEAD …/manifests/TAG` looks a tag up, and a registry that
requires a token for anonymous access says where to get one. Without a clear answer (a private repository, a
proxy, no network) the image is not reported, and the servers find out when they pull.
"""

import http.client
import json
import re
import threading
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, NamedTuple

#: The timeout for all images together. The check is a courtesy before ordering, not a precondition.
PATIENCE_SECONDS = 4.0
#: Docker Hub's API host. Official images are called `library/NAME` there.
HUB = "registry-1.docker.io"
_MANIFESTS = ", ".join(
    [
        "application/vnd.oci.image.index.v1+json",
        "application/vnd.docker.distribution.manifest.list.v2+json",
        "application/vnd.oci.image.manifest.v1+json",
        "application/vnd.docker.distribution.manifest.v2+json",
    ]
)
LONGEST_ANSWER = 1 << 16


class Reply(NamedTuple):
    """An HTTP response. challenge: its header WWW-Authenticate."""

    status: int
    challenge: str
    body: str


#: Sends an HTTP request with this method, URL and headers, and follows no redirect.
Send = Callable[[str, str, dict[str, str]], Reply]


def split(image: str) -> tuple[str, str, str]:
    """Splits an image reference into registry, repository and tag."""
    first, slash, rest = image.partition("/")
    if not slash or not (set(first) & {".", ":"} or first == "localhost"):
        first, rest = HUB, image if slash else f"library/{image}"
    name, _, tag = rest.partition("@")[0].partition(":")
    return (HUB if first in ("docker.io", "index.docker.io") else first), name, tag or "latest"


def registry_named(host: str) -> str:
    """Return the registry, as `split` gives it, of images whose names begin with this host."""
    return split(f"{host}/name")[0]


def missing(images: Iterable[str], patience_seconds: float = PATIENCE_SECONDS) -> list[str]:
    """Return the images that their registries report as missing."""
    found: dict[str, bool] = {}

    def check(image: str) -> None:
        registry, name, tag = split(image)
        found[image] = is_missing(f"https://{registry}", name, tag, patience_seconds)

    # DNS resolution can outlast any timeout, so these are daemon threads that do not delay the exit.
    threads = {image: threading.Thread(target=check, args=(image,), daemon=True) for image in images}
    for thread in threads.values():
        thread.start()
    for thread in threads.values():
        thread.join(patience_seconds)
        patience_seconds = patience_seconds if not thread.is_alive() else 0.0
    return [image for image in threads if found.get(image)]


def is_missing(address: str, name: str, tag: str, patience_seconds: float = PATIENCE_SECONDS) -> bool:
    """Return whether the registry reports that the tag does not exist; False if it gives no clear answer."""
    try:
        return look_up(address, name, tag, partial(_send, seconds=patience_seconds)) == http.client.NOT_FOUND
    except OSError, http.client.HTTPException, ValueError:
        return False


def look_up(address: str, name: str, tag: str, send: Send) -> int:
    """Return the registry's HTTP status for a tag. Raises ValueError, and whatever `send` raises."""
    url, headers = f"{address}/v2/{name}/manifests/{tag}", {"Accept": _MANIFESTS}
    reply = send("HEAD", url, headers)
    if reply.status == http.client.UNAUTHORIZED and (token := _token(address, name, reply.challenge, send)):
        reply = send("HEAD", url, {**headers, "Authorization": f"Bearer {token}"})
    return reply.status


class _NoRedirects(urllib.request.HTTPRedirectHandler):
    """Follows no redirects, since only the registry's own response counts."""

    def redirect_request(self, *_: Any, **__: Any) -> None:
        return None


def _send(method: str, url: str, headers: dict[str, str], *, seconds: float) -> Reply:
    request = urllib.request.Request(url, method=method, headers=headers)  # noqa: S310
    try:
        with urllib.request.build_opener(_NoRedirects).open(request, timeout=seconds) as answer:
            return Reply(answer.status, "", answer.read(LONGEST_ANSWER).decode())
    except urllib.error.HTTPError as refusal:
        with refusal:
            return Reply(refusal.code, refusal.headers.get("WWW-Authenticate", ""), "")


def _token(address: str, name: str, challenge: str, send: Send) -> str:
    """Return an anonymous token; empty if the challenge points outside the registry's domain."""
    parameters = dict(re.findall(r'(\w+)="([^"]*)"', challenge))
    realm = parameters.get("realm", "")
    if not challenge.lower().startswith("bearer") or not _same_domain(realm, address):
        return ""
    query = {
        "scope": f"repository:{name}:pull",
        **({"service": parameters["service"]} if "service" in parameters else {}),
    }
    body = json.loads(send("GET", f"{realm}?{urllib.parse.urlencode(query)}", {}).body)
    return str(body.get("token") or body.get("access_token") or "") if isinstance(body, dict) else ""


def _same_domain(realm: str, address: str) -> bool:
    """Return whether both URLs share scheme and domain, as auth.docker.io and registry-1.docker.io do."""
    there, here = urllib.parse.urlsplit(realm), urllib.parse.urlsplit(address)
    if there.scheme != here.scheme or not there.hostname or not here.hostname:
        return False
    domain = ".".join(here.hostname.split(".")[-2:])
    is_name = not here.hostname.replace(".", "").isdigit()
    return there.hostname == here.hostname or (is_name and there.hostname.endswith(f".{domain}"))
