"""Keeps a lifeline to every peer: a connection of the peer protocol that stays open after the signed reply.

The peer closes it when its server exits (exchange/listener.py), and the peer's kernel does when
the whole container is killed.
"""

import errno
import socket
import threading
import time
from collections.abc import Callable

from galera_swarm.services.supervisor.eviction.rules import Knock, is_closed, may_evict
from galera_swarm.services.supervisor.exchange.peers import Peers
from galera_swarm.services.supervisor.exchange.protocol import KILLED, MAX_LINE
from galera_swarm.services.supervisor.member import Peer
from galera_swarm.services.supervisor.provider import Provider
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import ADDRESS

GALERA_PORT, _KNOCKS = 4567, 15
#: After three missed heartbeats a peer no longer counts as Primary. After ten such waits, it is given up.
_SILENT_SECONDS, _MAX_SILENCES = 6, 10
_PERIOD = "evs.join_retrans_period"


def knock(address: str, port: int = GALERA_PORT) -> Knock:
    """The kernel accepts connections for a server however busy or frozen that is, and while it is killed."""
    try:
        socket.create_connection((address, port), timeout=0.25).close()
    except TimeoutError:
        return Knock.TIMED_OUT
    except OSError as exc:
        return Knock.REFUSED if exc.errno in (errno.ECONNREFUSED, errno.EHOSTUNREACH) else Knock.OTHER
    return Knock.OTHER


class Lifelines:
    """Each peer has a thread."""

    def __init__(
        self,
        state: State,
        peers: Peers,
        provider: Provider,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._state, self._peers, self._provider, self._sleep = state, peers, provider, sleep
        self._threads: dict[str, threading.Thread] = {}
        self._deciding = threading.Lock()  # Two peers may die together.
        self._last_evicted = ""
        self._killed: set[str] = set()

    def follow_view(self) -> None:
        self._threads = {uuid: thread for uuid, thread in self._threads.items() if thread.is_alive()}
        for peer in self._others() if self._state.running_server() else ():
            if peer.uuid not in self._threads and ADDRESS.fullmatch(peer.address):
                self._threads[peer.uuid] = threading.Thread(target=self._follow, args=[peer], daemon=True)
                self._threads[peer.uuid].start()

    def _others(self) -> list[Peer]:
        return [peer for peer in self._state.view() if peer.name != self._state.name]

    def _follow(self, peer: Peer) -> None:
        if self.await_closed(peer) and self.has_exited(peer):
            self.evict(peer)
        self._sleep(5)  # before the next attempt, since the peer may refuse the lifeline

    def await_closed(self, peer: Peer) -> bool:
        """Rule 1. Return True only if the peer has closed a lifeline on which it had proved its name."""
        request, exchange = self._peers.request("watch"), self._peers.exchange
        try:
            with socket.create_connection((peer.address, self._peers.port), timeout=20) as lifeline:
                lifeline.sendall(exchange.write_request(request))
                with lifeline.makefile("rb", buffering=0) as reply:
                    line, signature = reply.readline(MAX_LINE), reply.readline(65)
                is_peer = exchange.read_reply(request, line, signature).get("member") == peer.name
                return is_peer and self._await_end(lifeline, peer)
        except OSError:
            return False
        finally:
            self._note(peer, is_primary=False)

    def _await_end(self, lifeline: socket.socket, peer: Peer) -> bool:
        """Each heartbeat is a line with the peer's phase."""
        state, silences, run = self._state, 0, self._state.running_server()
        lifeline.settimeout(_SILENT_SECONDS)
        while run and state.running_server() == run and peer in state.view() and silences < _MAX_SILENCES:
            try:
                if not (phases := lifeline.recv(MAX_LINE)):
                    return True
                silences = 0
            except TimeoutError:
                phases, silences = b"", silences + 1
            except ConnectionResetError:
                return True
            if KILLED in phases.split():
                self._killed.add(peer.uuid)
            self._note(peer, is_primary=phases.split()[-1:] == [b"primary"])
        return False

    def _note(self, peer: Peer, *, is_primary: bool) -> None:
        with self._deciding:
            if is_primary != (peer.uuid in self._state.lifelines):
                self._state.lifelines ^= {peer.uuid}

    def has_exited(self, peer: Peer, knock: Callable[[str], Knock] = knock) -> bool:
        """Rule 2. The lifeline may have been reset while the server runs."""
        if peer.uuid in self._killed:
            self._killed.remove(peer.uuid)
            return True
        knocks: list[Knock] = []
        while len(knocks) < _KNOCKS:
            knocks.append(knock(peer.address))
            if is_closed(knocks):
                return True
            if knocks[-1] is Knock.OTHER:
                self._sleep(0.1)
        return False

    def evict(self, peer: Peer) -> None:
        """The entry in Galera's list has taken effect once it is set, and is removed at once (rule 5).

        Galera drops a join message that follows another within 0.1 s, as the decisive one does here, and
        repeats it only after a period (join_rate_limit in evs_proto.cpp). So that is short for a second.
        """
        state, period = self._state, self._provider.at_start(_PERIOD)
        with self._deciding:
            others = [other.uuid for other in self._others()]
            if state.phase() != "primary" or not may_evict(
                peer.uuid, others, alive=state.lifelines, last_evicted=self._last_evicted
            ):
                return
            self._last_evicted = peer.uuid
        if self._provider.set(("evs.evict", peer.uuid), ("evs.evict", ""), (_PERIOD, "PT0.1S")):
            Reports(state).say(f"Evicted {peer.name}, whose server has exited")
        self._sleep(1)
        self._provider.set((_PERIOD, period))

    def clear_list(self, is_needed: threading.Event) -> None:
        """Rule 5. An entry spreads to every member that takes part in the new view."""
        is_needed.wait()
        is_needed.clear()
        self._provider.set(("evs.evict", ""))
