"""Keeps Galera's cache of write sets from delaying or failing a start."""

import os
import re
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.supervisor.data.grastate import write_grastate
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.server_log import lines_with
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume

GCACHE = "../galera.cache"
_AFTER_CRASH = re.compile(rb"(Version: 2\nGID: [0-9a-f-]{36}\nsynced: 0\n)\n\0")
_RING_START, _MIB = 1280, 1 << 20


def shorten_scan(volume: Volume, *, is_joining: bool) -> None:
    """After a crash, Galera searches the unused part for older write sets, eight bytes at a time.

    A ring that has not wrapped has none, so its preamble gets the offset of a clean shutdown
    (gcache_rb_store.cpp). The newest write sets begin there unless that place is empty, so a wrong guess
    costs only older ones. The used part is read whole. A joiner deletes more than 256 MiB of it instead,
    since its donor has the write sets.
    """
    with suppress(OSError), open(volume.keep / GCACHE, "r+b", buffering=0) as file:

        def is_unused(start: int, length: int) -> bool:
            return os.pread(file.fileno(), length, start) == bytes(length)

        size, preamble = os.fstat(file.fileno()).st_size, _AFTER_CRASH.match(file.read(1024))
        if preamble and is_joining and size > 257 * _MIB and not is_unused(256 * _MIB, _MIB):
            volume.remove_durably(GCACHE)
        elif preamble and is_unused(size * 9 // 10, _MIB) and not is_unused(_RING_START, 24):
            os.pwrite(file.fileno(), b"%boffset: %d\n\n" % (preamble[1], _RING_START), 0)


def avoid_if_damaged(state: State, start_position: str) -> None:
    """Call this after the server has exited. The gcache is not synced, so a power cut can tear it.

    This member's may then fail its start, and a donor's every IST.
    """
    volume, log = state.volume, state.log
    if state.was_primary:
        return
    if lines_with(log, "Receiving IST failed"):
        if volume.read("ist-failed") == (start_position or "-"):  # It is the second failure there.
            write_grastate(volume)
        volume.write("ist-failed", start_position or "-")
    elif not state.steps_down and _has_failed_while_opening(log):
        say("The server failed while it opened its gcache; deleting galera.cache")
        volume.remove(GCACHE)


def _has_failed_while_opening(log: Path) -> bool:
    return bool(lines_with(log, "Found saved state")) and not lines_with(log, "Passing config to GCS")
