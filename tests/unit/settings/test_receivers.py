"""The receiver that an address gets, and its checks. Nothing is contacted."""

import json
from typing import Any

import pytest

from components.monitoring.messages import alertmanager
from galera_swarm.settings.model.monitoring import Alerts
from tests.unit.settings.config import problems_of, severity_of, spoil

SLACK = "https://hooks.slack.com/services/T0/B0/hush"
DISCORD = "https://discord.com/api/webhooks/0/hush"
CONNECTOR = "https://example.webhook.office.com/webhookb2/hush"
WORKFLOW = "https://x.e1.environment.api.powerplatform.com:443/powerautomate/automations/direct?sig=hush"
KEY = "hush" * 8


def deployed(**alerts: str) -> dict[str, Any]:
    (receiver,) = json.loads(alertmanager(Alerts.model_validate(alerts), "dev"))["receivers"]
    return {name.removesuffix("_configs"): each[0] for name, each in receiver.items() if name != "name"}


@pytest.mark.parametrize(
    ("url", "kind"),
    [
        (SLACK, "slack"),
        (DISCORD, "discord"),
        ("https://canary.DiscordApp.com/api/v10/webhooks/0/hush?thread_id=1", "discord"),
        (f"{DISCORD}/slack", "slack"),
        (CONNECTOR, "msteamsv2"),
        # These may accept any JSON, so they keep what they had.
        ("https://hooks.slack.com/triggers/T0/1/hush", "webhook"),
        (WORKFLOW, "webhook"),
        ("https://alerts.example.com/hooks.slack.com/services/hush", "webhook"),
    ],
)
def test_a_chats_address_in_webhook_gets_that_chats_receiver(url: str, kind: str) -> None:
    ((found, settings),) = deployed(webhook=url).items()
    assert (found, url in settings.values(), settings["send_resolved"]) == (kind, True, True)


@pytest.mark.parametrize(
    ("given", "host"),
    [
        (KEY, "events.pagerduty.com"),
        (f"https://events.eu.pagerduty.com/integration/{KEY}/enqueue", "events.eu.pagerduty.com"),
    ],
)
def test_pagerduty_takes_a_key_or_its_url(given: str, host: str) -> None:
    found = deployed(pagerDuty=given)["pagerduty"]
    assert (found["url"], found["routing_key"]) == (f"https://{host}/v2/enqueue", KEY)


def reported(alerts: dict[str, str], **monitoring: str) -> list[tuple[str, str, str]]:
    found = problems_of(spoil({"monitoring": {"enabled": True, "alerts": alerts, **monitoring}}))
    assert "hush" not in str(found)
    return [
        (problem.key.removeprefix("monitoring.alerts."), severity_of(problem), problem.text)
        for problem in found
    ]


def test_all_receivers_go_together() -> None:
    alerts = {
        "slack": SLACK,
        "discord": DISCORD,
        "teams": WORKFLOW,
        "pagerDuty": KEY,
        "webhook": "https://a.test",
    }
    assert reported(alerts) == []
    assert set(deployed(**alerts)) == {"slack", "discord", "msteamsv2", "pagerduty", "webhook"}


@pytest.mark.parametrize(
    ("alerts", "key", "severity", "words"),
    [
        ({"webhook": "https://events.pagerduty.com/v2/enqueue"}, "webhook", "warning", "alerts.pagerDuty"),
        ({"webhook": WORKFLOW}, "webhook", "warning", "move it to monitoring.alerts.teams"),
        ({"webhook": CONNECTOR}, "webhook", "warning", "Workflows app"),
        ({"webhook": SLACK, "slack": SLACK}, "webhook", "error", "remove one of the two"),
        ({"slack": DISCORD}, "slack", "error", "move it to monitoring.alerts.discord"),
        ({"discord": "discord.com/api/webhooks/0/hush"}, "discord", "error", "must be a URL"),
        ({"teams": "http://localhost/hush"}, "teams", "warning", "own container"),
        ({"pagerDuty": "https://events.pagerduty.com/v2/enqueue"}, "pagerDuty", "error", "32 characters"),
        ({"pagerDuty": f"{KEY}\n"}, "pagerDuty", "error", "32 characters"),
    ],
)
def test_an_address_that_would_lose_alerts_is_named(
    alerts: dict[str, str], key: str, severity: str, words: str
) -> None:
    ((found, how, text),) = reported(alerts)
    assert (found, how, words in text) == (key, severity, True), text


def test_an_alertmanager_that_does_not_know_the_receiver_is_refused() -> None:
    found = reported({"teams": WORKFLOW, "slack": SLACK}, alertImage="prom/alertmanager:v0.27.0")
    assert [text for _, how, text in found if how == "error"] == [
        "must be 0.28 or newer for monitoring.alerts.teams"
    ]
