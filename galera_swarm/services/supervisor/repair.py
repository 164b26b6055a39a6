"""Follows the orders of `cluster-checks` when DDL has left this member different from the writer."""

import time
from collections.abc import Callable

from galera_swarm.services.agent_common.orders import CHECKS_TABLE, ORDERS_ROW, Orders, parse_orders
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State

_NO_SUCH_TABLE = 1146
#: A resync is declined while there is no room for the old data, so it is requested again.
_REQUEST_SECONDS = 60


class Repair:
    """close_readers: closes the clients' sessions, once the load balancers send no new ones.

    resync: restarts this member, so that it takes the data of that donor.
    """

    def __init__(
        self,
        state: State,
        session: Session,
        close_readers: Callable[[], object],
        resync: Callable[[str], None],
    ) -> None:
        self._resync = resync
        self._state, self._session, self._close_readers = state, session, close_readers
        self._request_due = 0.0

    def follow_orders(self) -> None:
        """A joiner reads them too, so that it never serves in between. Without an answer, the last hold."""
        state, member = self._state, self._state.observe()
        if member.phase not in ("joining", "primary") or not state.running_server():
            return
        try:
            orders, own_id = self._read()
        except SqlError:
            return
        if (is_different := state.name in orders.different) != member.is_different:
            state.is_different = is_different
            if is_different:
                say("This member's data differs from the writer's, so it takes no readers until its repair")
                if not state.has_reserved:  # A handover closes the writer's sessions.
                    self._close_readers()
            else:
                say("This member takes readers again")
        may_leave = (
            member.phase == "primary" and not state.has_reserved and orders.donor in state.member_names()
        )
        if own_id and orders.resync == own_id and may_leave and time.monotonic() >= self._request_due:
            self._request_due = time.monotonic() + _REQUEST_SECONDS
            self._resync(orders.donor)

    def _read(self) -> tuple[Orders, str]:
        """Return the orders, and this member's Galera UUID if there are any."""
        try:
            found = self._session.rows(f"SELECT value FROM {CHECKS_TABLE} WHERE name = '{ORDERS_ROW}'")
        except SqlError as exc:
            if exc.args[:1] != (_NO_SUCH_TABLE,):
                raise
            found = []
        if not found:
            return Orders(), ""
        status = dict(self._session.rows("SHOW GLOBAL STATUS LIKE 'wsrep%uuid'"))
        return parse_orders(found[0][0], status["wsrep_local_state_uuid"]), status["wsrep_gcomm_uuid"]
