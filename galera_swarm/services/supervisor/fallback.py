"""Makes the reader port's sessions read-only on the writer, where they arrive while no other member serves.

A session cannot learn by which port it came: MariaDB hides it from the process list during `init_connect`.
But the server's greeting has the session's id, in plain text. So a load balancer holds the greeting back
until that id is listed in `init_connect` (load_balancer/writer.lua, and `init_file_option` in flavor.sh).
"""

import asyncio
from concurrent.futures import ThreadPoolExecutor

from galera_swarm.services.supervisor.log import ErrorLog
from galera_swarm.services.supervisor.sql import Session, SqlError

#: Puts an id first, and keeps about 500 earlier ones, which covers the logins that are under way. The list
#: ends with the server's run, as its ids do. Only MariaDB runs what is in the comment.
_LIST = (
    "/*M! SET GLOBAL init_connect = REGEXP_REPLACE(@@init_connect,"
    r" 'fallback-sessions([0-9,]{0,4000})(?![0-9])[0-9,]*', 'fallback-sessions,%d\\1') */"
)


class Fallback:
    """Has its own thread, so that a slow server does not delay the health answers."""

    def __init__(self, session: Session) -> None:
        self._session, self._worker = session, ThreadPoolExecutor(1)
        self._errors = ErrorLog("make a reader's session read-only")

    async def make_read_only(self, session_id: int) -> bool:
        """Return whether the session will be read-only once it has logged in."""
        try:
            await asyncio.wrap_future(self._worker.submit(self._session.rows, _LIST % session_id))
        except SqlError as exc:
            self._errors.failed(exc)
            return False
        self._errors.succeeded()
        return True
