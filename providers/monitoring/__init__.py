"""Checks of the monitoring's ports, alert receivers and rules, before it is deployed."""

from providers.monitoring.errors import MonitoringError
from providers.monitoring.tried_ports import TriedPorts, TriedPortsArgs, TriedPortsProvider
from providers.monitoring.tried_receivers import (
    TriedReceivers,
    TriedReceiversArgs,
    TriedReceiversProvider,
)
from providers.monitoring.tried_rules import TriedRules, TriedRulesArgs, TriedRulesProvider
