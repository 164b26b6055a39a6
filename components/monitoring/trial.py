"""Validates the monitoring settings on Prometheus' server, before a database member restarts for them.

Each `Tried…` resource runs one check over SSH during `up`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import pulumi

from components.infrastructure import Infrastructure
from components.server import Server
from galera_swarm.settings.model import monitoring_place
from galera_swarm.settings.model.monitoring import Alerts
from galera_swarm.settings.receivers import receivers
from providers.monitoring import (
    TriedPorts,
    TriedPortsArgs,
    TriedReceivers,
    TriedReceiversArgs,
    TriedRules,
    TriedRulesArgs,
)


@dataclass(frozen=True, kw_only=True)
class Trial:
    """The validation of the monitoring settings.

    image: Prometheus, by digest. done: the checks that any change of a member must depend on.
    """

    image: pulumi.Output[str]
    done: Sequence[pulumi.Resource]


def try_monitoring(infra: Infrastructure) -> Trial:
    """Declare the checks. A port in use or rules that Prometheus refuses fail the run; an unreachable alert
    receiver is only reported."""
    section = infra.settings.monitoring
    image = infra.pinned("monitoring", section.image)
    place = monitoring_place(infra.settings.config)
    server = next(server for server in infra.servers if server.hostname == place)
    opened = section.in_use(*section.PORTS)
    ports = TriedPortsArgs(
        ssh=server.ssh, server=place, ports={f"monitoring.{key}": port for key, port in opened.items()}
    )
    done: list[pulumi.Resource] = [
        TriedPorts("monitoring-ports", ports, pulumi.ResourceOptions(depends_on=server.ready))
    ]
    # The other checks used to be children of the Monitoring component, which comes after the members.
    former = f"urn:pulumi:{pulumi.get_stack()}::{pulumi.get_project()}::galera-swarm:monitoring:Monitoring"
    opts = pulumi.ResourceOptions(
        depends_on=server.ready, aliases=[pulumi.Alias(parent=f"{former}::monitoring")]
    )
    done += _receivers(section.alerts, server, opts)
    if section.rules:
        rules = TriedRulesArgs(ssh=server.ssh, image=image, rules=section.rules)
        done.append(TriedRules("monitoring-rules", rules, opts))
    return Trial(image=image, done=done)


def _receivers(alerts: Alerts, server: Server, opts: pulumi.ResourceOptions) -> Iterator[TriedReceivers]:
    mail, urls = alerts.mail, {receiver.key: receiver.url for receiver in receivers(alerts)}
    if not mail.to and not urls:
        return
    yield TriedReceivers(
        "monitoring-tried-receivers",
        TriedReceiversArgs(
            ssh=server.ssh,
            mail_server=mail.server if mail.to else None,
            tls=mail.tls,
            user=mail.user,
            password=mail.password.get_secret_value() if mail.password else None,
            sender=mail.sender or "",
            to=mail.to,
            webhook=urls.pop("webhook", None),
            services=urls or None,
        ),
        opts,
    )
