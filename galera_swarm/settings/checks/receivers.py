"""Checks of the alert receivers in `monitoring.alerts`, except mail. Their values are never shown."""

import re
from collections.abc import Iterator
from urllib.parse import urlsplit

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.cloud import is_loopback
from galera_swarm.settings.checks.images import IMAGE
from galera_swarm.settings.problems import Problem, show
from galera_swarm.settings.receivers import Receiver, chat_of, host_and_path, receivers

LOOPBACK = "would point to Alertmanager's own container: use an address that the container can reach"
_KEYS = {"slack": "slack", "discord": "discord", "msteamsv2": "teams"}
#: The first release of Alertmanager with the receiver.
_SINCE = {"discord": (0, 25), "msteamsv2": (0, 28)}
#: Addresses in `webhook` that may be right, and usually are not.
_DOUBTFUL = {
    r"events(\.eu)?\.pagerduty\.com/.*": (
        "is PagerDuty's Events API, which rejects Alertmanager's JSON: remove it, and set"
        " monitoring.alerts.pagerDuty to the integration key"
    ),
    r"[^/]*\.(logic\.azure|api\.powerplatform)\.com/.*": (
        "is a Power Automate workflow and gets Alertmanager's JSON, which Teams does not show: for a Teams"
        " channel, move it to monitoring.alerts.teams"
    ),
}


def addresses(context: Context) -> Iterator[Problem]:
    """Require a valid URL for each receiver, and a payload format that its service accepts."""
    found = receivers(context.config.monitoring.alerts)
    for receiver in found:
        key = f"monitoring.alerts.{receiver.key}"
        if text := _unusable(receiver, found):
            yield Problem(key=key, text=text)
        elif text := _doubtful(receiver):
            yield Problem(key=key, text=text, is_warning=True)


def _unusable(receiver: Receiver, every: list[Receiver]) -> str:
    if receiver.kind == "pagerduty" and not receiver.routing_key:
        return (
            "must be the integration key of an Events API v2 integration (32 characters), or its integration"
            " URL, https://events.pagerduty.com/integration/KEY/enqueue (the value is not shown)"
        )
    if not _is_url(receiver.url):
        return "must be a URL that begins with https:// or http:// (the value is not shown)"
    chat = chat_of(receiver.url)
    if chat and chat != receiver.kind:
        return f"is a webhook of another service: move it to monitoring.alerts.{_KEYS[chat]}"
    if receiver.key == "webhook" and chat and sum(other.kind == chat for other in every) > 1:
        return f"is a webhook of the same service as monitoring.alerts.{_KEYS[chat]}: remove one of the two"
    return ""


def _doubtful(receiver: Receiver) -> str:
    address = host_and_path(receiver.url)
    if is_loopback(receiver.url):
        return LOOPBACK
    if chat_of(receiver.url) == "msteamsv2":
        return (
            "is an Office 365 connector, which Microsoft is retiring: create a webhook with the Workflows app"
            " of Teams, and set monitoring.alerts.teams to it"
        )
    doubts = _DOUBTFUL.items() if receiver.kind == "webhook" else ()
    return next((text for pattern, text in doubts if re.fullmatch(pattern, address)), "")


def _is_url(url: str) -> bool:
    try:
        parts = urlsplit(url)
        is_url = parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False
    # urlsplit ignores line breaks and a leading space, but Alertmanager rejects them.
    return is_url and url.isprintable() and url == url.strip()


def image(context: Context) -> Iterator[Problem]:
    """Require an Alertmanager that supports every configured receiver, since it would not start otherwise."""
    section = context.config.monitoring
    reference = IMAGE.fullmatch(section.alert_image)
    release = re.match(r"v?(\d+)\.(\d+)", reference["tag"] or "") if reference else None
    for receiver in receivers(section.alerts) if release and section.enabled else ():
        needed = _SINCE.get(receiver.kind, (0, 0))
        if release and (int(release[1]), int(release[2])) < needed:
            text = f"must be {needed[0]}.{needed[1]} or newer for monitoring.alerts.{receiver.key}"
            yield Problem(key="monitoring.alertImage", value=show(section.alert_image), text=text)


CHECKS = (Check(reads=(), find=addresses), Check(reads=("monitoring.enabled",), find=image))
