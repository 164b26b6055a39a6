"""Gives up root, and sets the priorities of threads."""

import ctypes
import os
import pwd
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress

_VERSION_3, _DAC_OVERRIDE, _SYS_NICE = 0x20080522, 1 << 1, 1 << 23
_LIBC = ctypes.CDLL(None)


def become_mysql() -> None:
    """Go on as the server's user, by which it also knows the account mysql. Call this before any thread.

    The supervisor keeps root as its saved user, for `reserved_blocks`, and two capabilities. No program that
    it starts has either. CAP_DAC_OVERRIDE opens the secrets, the certificates and whatever root has written
    to the volume. Without CAP_SYS_NICE everything still works, but busy sessions can outrun the memory guard.
    """
    user = pwd.getpwnam("mysql")
    os.environ["HOME"] = user.pw_dir
    os.setgroups([])
    os.setgid(user.pw_gid)
    os.setresuid(user.pw_uid, user.pw_uid, 0)
    _keep_capabilities()


def _keep_capabilities() -> None:
    """The sets are effective, permitted and inheritable, in two halves. They belong to the calling thread."""
    for kept in (_DAC_OVERRIDE | _SYS_NICE, _DAC_OVERRIDE):
        if _LIBC.capset(struct.pack("Ii", _VERSION_3, 0), struct.pack("6I", kept, kept, 0, 0, 0, 0)) == 0:
            return
    message = "the container lacks CAP_DAC_OVERRIDE"
    raise PermissionError(message)


@contextmanager
def reserved_blocks() -> Iterator[None]:
    """Let this thread use the space that ext4 keeps for root. What it creates meanwhile belongs to root."""
    _, user, saved = os.getresuid()
    if user == saved:
        yield
        return
    _LIBC.setfsuid(saved)
    try:
        yield
    finally:
        _LIBC.setfsuid(user)
        _keep_capabilities()  # That change has suspended CAP_DAC_OVERRIDE.


def set_nice(thread: int, value: int) -> None:
    """Set the priority of one thread of any process; 0 is the calling thread."""
    with suppress(PermissionError, ProcessLookupError):
        os.setpriority(os.PRIO_PROCESS, thread, value)
