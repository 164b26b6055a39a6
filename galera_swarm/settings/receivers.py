"""Chooses the kind of Alertmanager receiver for each configured address."""

import re
from dataclasses import dataclass
from typing import Literal
from urllib.parse import urlsplit

from pydantic import SecretStr

from galera_swarm.settings.model.monitoring import Alerts

#: Alertmanager's names of its integrations.
Kind = Literal["webhook", "slack", "discord", "msteamsv2", "pagerduty"]

_PAGERDUTY = "https://events.pagerduty.com"
_ROUTING_KEY = "[A-Za-z0-9]{32}"
#: Host and path of the chats' incoming webhooks, which reject Alertmanager's own JSON.
_CHATS: tuple[tuple[Kind, str], ...] = (
    ("slack", r"hooks\.slack(-gov)?\.com/services/.*"),
    ("slack", r"(\w+\.)?discord(app)?\.com/api/(v\d+/)?webhooks/.*/slack"),
    ("discord", r"(\w+\.)?discord(app)?\.com/api/(v\d+/)?webhooks/.*"),
    ("msteamsv2", r"([\w-]+\.webhook|outlook)\.office(365)?\.com/webhook.*"),
)


@dataclass(frozen=True, kw_only=True)
class Receiver:
    """A receiver of alerts.

    key: below `monitoring.alerts`. url and routing_key are secrets; only PagerDuty has the latter.
    """

    key: str
    kind: Kind
    url: str
    routing_key: str = ""


def receivers(alerts: Alerts) -> list[Receiver]:
    """Return every receiver but mail."""
    given: tuple[tuple[str, Kind | None, SecretStr | None], ...] = (
        ("webhook", None, alerts.webhook),
        ("slack", "slack", alerts.slack),
        ("discord", "discord", alerts.discord),
        ("teams", "msteamsv2", alerts.teams),
    )
    found = []
    for key, kind, secret in given:
        if secret is not None:
            url = secret.get_secret_value()
            found.append(Receiver(key=key, kind=kind or chat_of(url) or "webhook", url=url))
    if alerts.pager_duty is not None:
        found.append(_pagerduty(alerts.pager_duty.get_secret_value()))
    return found


def chat_of(url: str) -> Kind | None:
    """Return the chat whose incoming webhook this is, if it is one."""
    address = host_and_path(url)
    return next((kind for kind, pattern in _CHATS if re.fullmatch(pattern, address)), None)


def host_and_path(url: str) -> str:
    """Return the URL without scheme, login, port and query; empty if it is no URL."""
    try:
        parts = urlsplit(url)
    except ValueError:
        return ""
    return f"{parts.hostname or ''}{parts.path}"


def _pagerduty(given: str) -> Receiver:
    """Build the receiver from the integration key, or the integration URL, which also names the region.

    For any other text, `routing_key` is empty.
    """
    found = re.fullmatch(rf"(?:(https?://[^/\s]+)/integration/)?({_ROUTING_KEY})(?(1)/enqueue)", given)
    server, key = found.groups() if found else (None, "")
    return Receiver(
        key="pagerDuty", kind="pagerduty", url=f"{server or _PAGERDUTY}/v2/enqueue", routing_key=key
    )
