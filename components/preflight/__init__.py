"""Read-only checks of servers: run by `galera-swarm doctor`, and by `up` before it touches a new server."""

from components.preflight.group import Surveyed
from components.preflight.survey import Survey, report, survey_existing, survey_ordered

__all__ = ["Survey", "Surveyed", "report", "survey_existing", "survey_ordered"]
