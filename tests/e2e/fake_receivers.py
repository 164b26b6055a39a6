"""Fakes of Slack, Discord, Teams and PagerDuty that accept only what each service documents.

https://api.slack.com/messaging/webhooks
https://discord.com/developers/docs/resources/webhook#execute-webhook
https://learn.microsoft.com/connectors/teams/#microsoft-teams-webhook
https://developer.pagerduty.com/docs/events-api-v2/trigger-events/
"""

import json
import secrets
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Answer = tuple[int, str]


def slack(message: Any) -> Answer:
    attached = any(
        attachment.get("text") or attachment.get("fallback")
        for attachment in message.get("attachments") or ()
    )
    return (200, "ok") if message.get("text") or message.get("blocks") or attached else (400, "no_text")


def discord(message: Any) -> Answer:
    embeds = message.get("embeds") or []
    if not (message.get("content") or embeds):
        return 400, '{"message": "Cannot send an empty message", "code": 50006}'
    sizes = [(len(embed.get("title", "")), len(embed.get("description", ""))) for embed in embeds]
    fits = all(title <= 256 and 0 < text <= 4096 for title, text in sizes) and sum(map(sum, sizes)) <= 6000
    is_valid = fits and len(embeds) <= 10 and len(message.get("content", "")) <= 2000
    return (204, "") if is_valid else (400, '{"message": "Invalid Form Body", "code": 50035}')


def teams(message: Any) -> Answer:
    cards = message.get("attachments") or []
    are_cards = all(
        card.get("contentType") == "application/vnd.microsoft.card.adaptive"
        and card["content"].get("type") == "AdaptiveCard"
        and card["content"].get("version")
        and all(block.get("type") and block.get("text") for block in card["content"]["body"])
        for card in cards
    )
    is_valid = (
        message.get("type") == "message" and cards and are_cards and len(json.dumps(message)) <= 28 << 10
    )
    return (202, "") if is_valid else (400, '{"error": {"code": "TriggerInputSchemaMismatch"}}')


def pagerduty(message: Any) -> Answer:
    payload = message.get("payload") or {}
    is_valid = (
        len(message.get("routing_key", "")) == 32
        and message.get("event_action") in ("trigger", "acknowledge", "resolve")
        and 0 < len(message.get("dedup_key", "")) <= 255
        and 0 < len(payload.get("summary", "")) <= 1024
        and payload.get("source")
        and payload.get("severity") in ("critical", "error", "warning", "info")
    )
    return (202, '{"status": "success"}') if is_valid else (400, '{"status": "invalid event"}')


#: By their keys in `monitoring.alerts`.
SERVICES: dict[str, Callable[[Any], Answer]] = {
    "slack": slack,
    "discord": discord,
    "teams": teams,
    "pagerDuty": pagerduty,
    "webhook": lambda message: (200, "") if message.get("version") == "4" else (400, ""),
}


class FakeReceivers(ThreadingHTTPServer):
    """The running fake receivers.

    accepted: the messages of each service. outages: what a service answers instead.
    """

    def __init__(self, address: str) -> None:
        super().__init__((address, 0), _Handler)
        self.token = secrets.token_hex(16)
        self.accepted: dict[str, list[Any]] = {name: [] for name in SERVICES}
        self.outages: dict[str, Answer] = {}
        base = f"http://{address}:{self.server_port}"
        self.keys = {name: f"{base}/{name}/{self.token}" for name in SERVICES}
        self.keys["pagerDuty"] = f"{base}/integration/{self.token}/enqueue"

    def answer(self, path: str, message: Any) -> Answer:
        name, token = (
            ("pagerDuty", message.get("routing_key")) if path == "/v2/enqueue" else path[1:].split("/")
        )
        status, text = self.outages.get(name) or (
            SERVICES[name](message) if token == self.token else (404, "")
        )
        if status < 300:
            self.accepted[name].append(message)
        return status, text


class _Handler(BaseHTTPRequestHandler):
    server: FakeReceivers

    def do_POST(self) -> None:
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_json = self.headers["Content-Type"] == "application/json"
        status, text = self.server.answer(self.path, message) if is_json else (415, "")
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())


@contextmanager
def fake_receivers(address: str) -> Iterator[FakeReceivers]:
    """Run the fake receivers on an address of this machine."""
    with FakeReceivers(address) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
