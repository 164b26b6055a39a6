"""Lets the supervisor change priorities after it has given up root. That needs the container's CAP_SYS_NICE.

Without it everything still works, but many busy sessions can outrun the memory guard.
"""

import os
import struct
from contextlib import suppress

_KEEP_CAPABILITIES, _VERSION_3, _SYS_NICE = 8, 0x20080522, 1 << 23


def set_user_keeping_nice(uid: int) -> None:
    """Keep only that capability. Threads that start later have it too, but no program that they run."""
    try:
        import ctypes
    except ImportError:  # A Python may be built without it.
        return os.setuid(uid)
    libc = ctypes.CDLL(None)
    libc.prctl(_KEEP_CAPABILITIES, 1, 0, 0, 0)
    os.setuid(uid)
    for kept in (_SYS_NICE, 0):  # The sets are effective, permitted and inheritable, in two halves.
        if libc.capset(struct.pack("Ii", _VERSION_3, 0), struct.pack("6I", kept, kept, 0, 0, 0, 0)) == 0:
            return None
    raise PermissionError  # Root's capabilities remain.


def set_nice(thread: int, value: int) -> None:
    """Set the priority of one thread of any process; 0 is the calling thread."""
    with suppress(PermissionError, ProcessLookupError):
        os.setpriority(os.PRIO_PROCESS, thread, value)
