"""Renders Alertmanager's configuration: receivers, routing, inhibitions and message templates."""

import json
from collections.abc import Sequence
from typing import Any

from galera_swarm.settings.model.monitoring import AlertMail, Alerts
from galera_swarm.settings.receivers import Receiver, receivers

#: Inhibit rules as (cause, suppressed alerts, labels that must match), so that one incident notifies once.
_INHIBITS: Sequence[tuple[str, Sequence[str], Sequence[str]]] = (
    ("ServerSilent", ("MemberDown", "LoadBalancerDown", "AerospikeNodeDown"), ("server",)),
    ("NoPrimary", ("MemberDown", "ClusterTooSmall", "NoWriter", "BackupOverdue", "SiteDown"), ()),
    ("NoPrimary", ("ReplicationStopped", "ClusterUnchecked"), ()),
    ("WritesBlocked", ("WritesWait",), ()),
    ("NoWriter", ("SiteDown",), ()),
    ("MemberDown", ("ClusterTooSmall",), ()),
    ("TwoClusters", ("ClusterTooSmall",), ()),
)

# In Go's template language: https://prometheus.io/docs/alerting/latest/notifications/
# Rules of the user's own may lack the annotations.
_SUMMARY = '{{ or .Annotations.summary .Annotations.description (.Labels.SortedPairs.Values | join " ") }}'
_SUBJECT = (
    "{{ with .Alerts.Firing }}{{ with index . 0 }}" + _SUMMARY + "{{ end }}"
    "{{ if gt (len .) 1 }} (1 of {{ len . }}){{ end }}"
    "{{ else }}Resolved: {{ with index .Alerts 0 }}" + _SUMMARY + "{{ end }}{{ end }}"
)
_TEXT = (
    "{{ range .Alerts.Firing }}"
    + _SUMMARY
    + """
  since       {{ .StartsAt.UTC.Format "2 January 15:04" }} UTC{{ with .Annotations.help }}
  what to do  {{ . }}{{ end }}

{{ end }}{{ range .Alerts.Resolved }}Resolved: """
    + _SUMMARY
    + """
  from        {{ .StartsAt.UTC.Format "2 January 15:04" }} to {{ .EndsAt.UTC.Format "15:04" }} UTC

{{ end }}{{ if .Alerts.Firing }}`galera-swarm status` shows the whole stack. To silence this alert:
{{ .ExternalURL }}
{{ end }}"""
)
#: For `galera-swarm test-alert`: each test is sent at once. The interval is also a receiver's time to answer.
_TEST_ROUTE = {
    "matchers": ['alertname="TestAlert"'],
    "group_by": ["alertname", "test"],
    "group_wait": "1s",
    "group_interval": "20s",
}
#: A summary can quote a user's statement, which must not become a mention or a link in a chat.
_ESCAPES = {
    "slack": 'reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;"',
    "discord": r'reReplaceAll "([\\\\*_~`|<\\[])" "\\$1"',
    "msteamsv2": r'reReplaceAll "\\]\\(" "] ("',
}


def alertmanager(alerts: Alerts, stack: str) -> str:
    """Render alertmanager.yml: one notification per alert name, repeated after twelve hours.

    With a single group, a new alert would wait `group_interval` behind an earlier one.
    stack: its name, for operators who have several.
    """
    integrations = dict[str, Any]()
    if alerts.mail.to:
        integrations["email_configs"] = [_mail(alerts.mail, stack)]
    for receiver in receivers(alerts):
        integrations[f"{receiver.kind}_configs"] = [{**_integration(receiver, stack), "send_resolved": True}]
    route = {
        "receiver": "operators",
        "group_by": ["alertname"],
        "group_wait": "30s",
        "group_interval": "5m",
        "repeat_interval": "12h",
        "routes": [_TEST_ROUTE],
    }
    inhibitions = [
        {
            "source_matchers": [f'alertname="{cause}"'],
            "target_matchers": [f'alertname=~"{"|".join(others)}"'],
            "equal": list(labels),
        }
        for cause, others, labels in _INHIBITS
    ]
    document = {
        "route": route,
        "inhibit_rules": inhibitions,
        "receivers": [{"name": "operators", **integrations}],
    }
    return json.dumps(document, indent=1, ensure_ascii=False) + "\n"


def _integration(receiver: Receiver, stack: str) -> dict[str, Any]:
    """Return a receiver's settings for Alertmanager.

    See https://prometheus.io/docs/alerting/0.28/configuration/#receiver-integration-settings
    """
    title, text = f"[{stack}] {_SUBJECT}", _TEXT
    if escape := _ESCAPES.get(receiver.kind):
        escaped = f"{_SUMMARY.removesuffix(' }}')} | {escape} }}}}"
        title, text = title.replace(_SUMMARY, escaped), text.replace(_SUMMARY, escaped)
    match receiver.kind:
        case "slack":
            # By default the text would be read as Slack's markup.
            plain = {"mrkdwn_in": ["pretext"], "fallback": title}
            return {"api_url": receiver.url, "title": title, "text": text, **plain}
        case "discord":
            return {"webhook_url": receiver.url, "title": title, "message": text}
        case "msteamsv2":
            # A Teams card needs an empty line for a line break.
            return {"webhook_url": receiver.url, "title": title, "text": text.replace("\n  ", "\n\n")}
        case "pagerduty":
            event = {
                "description": title,
                "source": f"galera-swarm stack {stack}",
                "details": {"firing": text},
            }
            return {"url": receiver.url, "routing_key": receiver.routing_key, **event}
        case "webhook":
            return {"url": receiver.url}


def _mail(mail: AlertMail, stack: str) -> dict[str, Any]:
    login = (
        {"auth_username": mail.user, "auth_password": mail.password.get_secret_value()}
        if mail.user and mail.password
        else {}
    )
    return {
        "to": ", ".join(mail.to),
        "from": mail.sender,
        "smarthost": mail.server,
        # Port 465 is implicit TLS, where Alertmanager before 0.31 would wait for STARTTLS.
        "require_tls": mail.tls and not (mail.server or "").endswith(":465"),
        "send_resolved": True,
        "headers": {"Subject": f"[{stack}] {_SUBJECT}"},
        "text": _TEXT,
        "html": "",
        **login,
    }
