"""How every agent logs in to a member, whichever client it uses."""

import re
from collections.abc import Callable
from typing import TypeVar

#: It has root's password and privileges, and outlasts the removal of remote root.
AGENT_USER = "galera_swarm_agent"
#: This port answers even when clients have used up their connections (services/galera/flavor.sh).
EXTRA_PORT = 3316
#: While a cluster is read-only, privileged accounts write only with this role (services/galera/read_only.sh).
WRITER_ROLE = "galera_swarm_writer"
#: Session settings that make our statements independent of the server's defaults.
SESSION = (
    "SET SESSION sql_mode = '', time_zone = '+00:00', sql_safe_updates = 0, sql_big_selects = 1,"
    " sql_select_limit = 18446744073709551615, completion_type = 0"
)
#: A client's message for a refused login.
REFUSED = re.compile(r"ERROR (1045|1130|1203|1226|1698|1820|1862|3118|3955|4150|4151) .*")
T = TypeVar("T")


def log_in(user: str, attempt: Callable[[str], T], is_refusal: Callable[[Exception], object]) -> T:
    """Root stands in for the agents' account, which `up` creates or changes only after the members."""
    try:
        return attempt(user)
    except Exception as exc:
        if user != AGENT_USER or not is_refusal(exc):
            raise
    return attempt("root")
