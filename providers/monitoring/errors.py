"""The errors of this package."""


class MonitoringError(Exception):
    """Monitoring cannot run as configured."""
