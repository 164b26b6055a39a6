"""Makes a command behave like the usual Unix tools in any locale, on a closed pipe and on a full disk."""

import codecs
import errno
import io
import locale
import os
import select
import signal
import sys
from collections.abc import Callable
from contextlib import suppress

#: What a shell reports for a program that SIGPIPE has ended.
CLOSED_PIPE = 128 + signal.SIGPIPE
_NO_ROOM = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
#: The signs in our own messages. Other characters are users' data, and are escaped so that none is lost.
_SIGNS = {"…": "...", "→": "->", "±": "+-", "≤": "<=", "\N{MULTIPLICATION SIGN}": "x"}
_SUBSTITUTE = "galera-swarm-substitute"


def run_with_streams(program: str, work: Callable[[], int]) -> int:
    """Run a command's work and write out its output; returns the exit status."""
    _accept_any_locale()
    try:
        try:
            return work()
        finally:
            if sys.stdout:
                sys.stdout.flush()
    except OSError as error:
        if not is_write_failure(error):
            raise
        has_no_reader = isinstance(error, BrokenPipeError)  # It has seen enough, as with `| head`.
        if not has_no_reader:
            with suppress(OSError):
                print(f"{program}: {error.filename or 'write error'}: {error.strerror}", file=sys.stderr)
        _discard_unwritten()
        return CLOSED_PIPE if has_no_reader else 1


def is_write_failure(error: Exception) -> bool:
    """Return whether a disk is full, or the reader of stdout or stderr has gone.

    Another broken pipe is a fault.
    """
    if not isinstance(error, BrokenPipeError):
        return isinstance(error, OSError) and error.errno in _NO_ROOM
    streams = select.poll()
    for descriptor in (1, 2):
        streams.register(descriptor, 0)
    return any(events & (select.POLLERR | select.POLLHUP) for _, events in streams.poll(0))


def _accept_any_locale() -> None:
    """Make text work in any locale.

    Output follows the locale. Files and the output of other programs are UTF-8 in every locale.
    """
    codecs.register_error(_SUBSTITUTE, _substitute)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=_SUBSTITUTE)
    for name in ("C.UTF-8", "en_US.UTF-8"):
        if codecs.lookup(locale.getpreferredencoding(do_setlocale=False)).name != "utf-8":
            with suppress(locale.Error):
                locale.setlocale(locale.LC_CTYPE, name)


def _substitute(error: UnicodeError) -> tuple[str | bytes, int]:
    if not isinstance(error, UnicodeEncodeError):
        raise error
    char = error.object[error.start]
    if "\udc80" <= char <= "\udcff":  # A byte of an argument or a file name goes back as it came.
        return char.encode(errors="surrogateescape"), error.start + 1
    return _SIGNS.get(char) or ascii(char)[1:-1], error.start + 1


def _discard_unwritten() -> None:
    """Discard output that cannot be written.

    At its exit, Python would try the failed write again, and report it with a status of its own.
    """
    for stream in filter(None, (sys.stdout, sys.stderr)):
        try:
            stream.flush()
        except OSError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
