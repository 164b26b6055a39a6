"""How every agent logs in to a member."""

from collections.abc import Callable
from typing import TypeVar

#: It has root's password and privileges, outlasts the removal of remote root, and ignores `read_only`.
AGENT_USER = "galera_swarm_agent"
#: This port answers even when clients have used up their connections (supervisor/flavors/mariadb.py).
EXTRA_PORT = 3316
#: In data that was read-only under 0.5.0 or earlier, this role marks the privileged accounts.
WRITER_ROLE = "galera_swarm_writer"
#: Session settings that make our statements independent of the server's defaults.
SESSION = (
    "SET SESSION sql_mode = '', time_zone = '+00:00', sql_safe_updates = 0, sql_big_selects = 1,"
    " sql_select_limit = 18446744073709551615, completion_type = 0"
)
#: Lets one of our sessions run DDL on a read-only member (services/supervisor/osu_method.sql). It follows
#: another assignment.
ALLOW_DDL = "/*M! , wsrep_OSU_method = TOI */"
T = TypeVar("T")


def is_from_server(code: object) -> bool:
    """Return whether the server has sent this error.

    Clients number their own, such as a timeout, from 2000.
    """
    return isinstance(code, int) and code >= 1000 and not 2000 <= code < 3000


def log_in(user: str, attempt: Callable[[str], T], is_refusal: Callable[[Exception], object]) -> T:
    """Log in as `user`, or as root if the agents' account is refused: `up` creates or changes it only after
    the members.
    """
    try:
        return attempt(user)
    except Exception as exc:
        if user != AGENT_USER or not is_refusal(exc):
            raise
    return attempt("root")
