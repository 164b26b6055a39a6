"""Finds the images that a server lacks and could not pull, before `up` has changed anything.

The server itself asks, since a workstation may reach neither its mirrors nor the same registries. It uses
curl, because a new server has no Docker. Without a clear answer nothing is reported, and the pull decides.
"""

import re
import shlex
from collections import defaultdict
from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http import HTTPStatus

from components.preflight.contact import Contact
from components.preflight.reach import sources
from galera_swarm.settings import Settings, running
from providers.server_checks import Finding
from providers.ssh import Session, SshError
from providers.swarm.image_tags import HUB, LONGEST_ANSWER, Reply, look_up, registry_named, split

#: curl's exit statuses for an unknown host, a failed connection, and its timeout.
_UNREACHABLE = (6, 7, 28)
_CURL = f"curl -q -sgi --proto =http,https --connect-timeout 8 --max-filesize {LONGEST_ANSWER} -K -"
_SECONDS = 20.0
_FIX = "correct the image's name in the stack file, add it to the mirror, or load it on the servers"


def unpullable(servers: Sequence[Contact], settings: Settings, *, all_on: Collection[str]) -> list[Finding]:
    """Return one finding for each image, at the first of the servers that cannot pull it.

    all_on: the servers that are asked for all images. The others are asked only for those that the stack does
    not run yet, so that a registry cannot block the repair of a running stack.
    """
    deployed = set(running.images(settings.deployed).values())

    def ask(server: Contact) -> list[tuple[str, str]]:
        lacking = server.facts.all("missing-image")
        wanted = [image for image in lacking if server.name in all_on or image not in deployed]
        return _refused(server, wanted, settings)

    names: dict[tuple[str, str], list[str]] = defaultdict(list)
    with ThreadPoolExecutor(max_workers=len(servers) or 1) as pool:
        for server, refused in zip(servers, pool.map(ask, servers), strict=True):
            for refusal in refused:
                names[refusal].append(server.name)
    return [
        Finding(where[0], "image", f"{', '.join(where)} cannot pull {image}: {why}", _FIX)
        for (image, why), where in names.items()
    ]


def _refused(server: Contact, images: Sequence[str], settings: Settings) -> list[tuple[str, str]]:
    """Return each image with the reason, if some source lacks it and all others are out of reach."""
    if server.facts.info.get("HttpsProxy"):
        return []
    private = {registry_named(account.registry) for account in settings.host.registry_auth}
    found, unreachable = [], set[str]()
    for image in images:
        registry, name, tag = split(image)
        # A registry may tell an anonymous client that a private image does not exist.
        if "@" in image or registry in private:
            continue
        urls = sources(server, registry, settings)
        try:
            if not all(_is_no_source(server.session, url, name, tag, unreachable) for url in urls):
                continue
            if unreachable.issuperset(urls) or _has_login(server.session, registry):
                continue  # `reach.registries` reports the former
        except SshError, ValueError:
            continue
        why = (f"{url} {'is unreachable' if url in unreachable else 'does not have it'}" for url in urls)
        found.append((image, ", and ".join(why)))
    return found


def _is_no_source(session: Session, url: str, name: str, tag: str, unreachable: set[str]) -> bool:
    """Return whether the registry at `url` lacks the tag, or is unreachable, which is added to the set."""
    try:
        return url in unreachable or look_up(url, name, tag, partial(_send, session)) == HTTPStatus.NOT_FOUND
    except ConnectionError:
        unreachable.add(url)
        return True


def _has_login(session: Session, registry: str) -> bool:
    """Return whether the server's own Docker client may have an account there."""
    words = shlex.join(["-e", "docker.io" if registry == HUB else registry, "-e", "credsStore"])
    return session.run(f"grep -qsF {words} ~/.docker/config.json", timeout_seconds=_SECONDS).ok


def _send(session: Session, method: str, url: str, headers: dict[str, str]) -> Reply:
    """Send a request from the server. Raises ConnectionError, SshError, and ValueError for other faults."""
    options = [("url", url), *(("header", f"{name}: {value}") for name, value in headers.items())]
    if not all(re.fullmatch(r'[^"\\]*', value) and value.isprintable() for _, value in options):
        message = "the request cannot be quoted for curl"
        raise ValueError(message)
    lines = [f'{name} = "{value}"\n' for name, value in options] + ["head\n"] * (method == "HEAD")
    done = session.run(_CURL, stdin="".join(lines), timeout_seconds=_SECONDS)
    if done.exit_status in _UNREACHABLE:
        raise ConnectionError(url)
    head, _, body = done.stdout.replace("\r\n", "\n").partition("\n\n")
    if not done.ok or not (status := re.match(r"HTTP/\S+ (\d{3})", head)):
        raise ValueError(done.reason())
    challenge = re.search(r"^www-authenticate: *(.*)", head, re.IGNORECASE | re.MULTILINE)
    return Reply(int(status[1]), challenge[1] if challenge else "", body)
