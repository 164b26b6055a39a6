"""Makes the reader port's sessions read-only on the writer, where they arrive while no other member serves.

A session cannot learn by which port it came: MariaDB hides it from the process list during `init_connect`.
But the server's greeting has the session's id, in plain text. So a load balancer holds the greeting back
(load_balancer/writer.lua) until we hold a lock that is named after that id. `init_connect` looks for the lock
(flavors/mariadb_start.sql), since any account may do that.
"""

import asyncio
from collections import deque
from concurrent.futures import ThreadPoolExecutor

from galera_swarm.services.supervisor.log import ErrorLog
from galera_swarm.services.supervisor.sql import Session, SqlError

#: A lock is released after this many later ones, which is more than the logins that can be under way.
_HELD_LOCKS = 4096
#: Only MariaDB runs what is in the comment.
_LOCK = "/*M! SELECT GET_LOCK('galera-swarm-reader-{}', 0), RELEASE_LOCK('galera-swarm-reader-{}') */"


class Fallback:
    """Has its own thread, so that a slow server does not delay the health answers."""

    def __init__(self, session: Session) -> None:
        self._session, self._worker = session, ThreadPoolExecutor(1)
        self._held: deque[int] = deque()
        self._errors = ErrorLog("make a reader's session read-only")

    async def make_read_only(self, session_id: int) -> bool:
        """Return whether the session will be read-only once it has logged in."""
        oldest = self._held.popleft() if len(self._held) >= _HELD_LOCKS else 0
        self._held.append(session_id)
        locking = self._worker.submit(self._session.rows, _LOCK.format(session_id, oldest))
        try:
            answers = await asyncio.wrap_future(locking)
        except SqlError as exc:
            self._errors.failed(exc)
            return False
        self._errors.succeeded()
        return all(is_held for is_held, _ in answers)
