"""Prometheus on one server, and exporters for members, servers and services."""

from components.monitoring.component import Monitoring, MonitoringArgs
from components.monitoring.of_stack import declare_monitoring
from components.monitoring.trial import try_monitoring

__all__ = ["Monitoring", "MonitoringArgs", "declare_monitoring", "try_monitoring"]
