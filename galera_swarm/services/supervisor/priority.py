"""Gives up root, and sets the priorities of threads."""

import ctypes
import os
import pwd
import struct
from contextlib import suppress

_KEEP_CAPABILITIES, _VERSION_3 = 8, 0x20080522
_DAC_OVERRIDE, _SYS_NICE = 1 << 1, 1 << 23


def become_mysql() -> None:
    """Go on as the server's user, by which it also knows the account mysql. Call this before any thread.

    Two capabilities stay with the supervisor, but with no program that it starts. CAP_DAC_OVERRIDE opens
    the secrets, the certificates and whatever root has written to the volume. Without CAP_SYS_NICE everything
    still works, but many busy sessions can outrun the memory guard.
    """
    user, libc = pwd.getpwnam("mysql"), ctypes.CDLL(None)
    os.environ["HOME"] = user.pw_dir
    libc.prctl(_KEEP_CAPABILITIES, 1, 0, 0, 0)
    os.setgroups([])
    os.setgid(user.pw_gid)
    os.setuid(user.pw_uid)
    # The sets are effective, permitted and inheritable, in two halves.
    for kept in (_DAC_OVERRIDE | _SYS_NICE, _DAC_OVERRIDE):
        if libc.capset(struct.pack("Ii", _VERSION_3, 0), struct.pack("6I", kept, kept, 0, 0, 0, 0)) == 0:
            return
    message = "the container lacks CAP_DAC_OVERRIDE"
    raise PermissionError(message)


def set_nice(thread: int, value: int) -> None:
    """Set the priority of one thread of any process; 0 is the calling thread."""
    with suppress(PermissionError, ProcessLookupError):
        os.setpriority(os.PRIO_PROCESS, thread, value)
