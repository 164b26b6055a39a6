"""Allows one SoftLayer order at a time per server name on this machine, and none after Pulumi has exited.

A killed Pulumi can briefly leave its provider process behind, about to place an order. The next run must not
look for the guest until that order is placed or abandoned. The lock ends with its process.
"""

import fcntl
import hashlib
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from providers.softlayer.clock import Clock, backoff_pauses
from providers.softlayer.errors import AbandonedError, OrderDoubtError

# Longer than an order of unknown outcome keeps its process busy (order timeout plus search).
PATIENCE_SECONDS = 900.0


@contextmanager
def order_lock(
    endpoint: str, fqdn: str, clock: Clock, patience_seconds: float = PATIENCE_SECONDS
) -> Iterator[None]:
    """Hold the lock for looking up and ordering `fqdn`. Raises OrderDoubtError on timeout."""
    digest = hashlib.sha256(f"{endpoint}\0{fqdn}".encode()).hexdigest()[:32]
    path = Path(tempfile.gettempdir()) / f"galera-swarm-order-{os.getuid()}-{digest}.lock"
    deadline = clock.monotonic() + patience_seconds
    for pause in backoff_pauses(0.1, 1.5, 2.0):
        handle = _open(path)
        try:
            if _locked(handle, path):
                try:
                    yield
                finally:
                    path.unlink(missing_ok=True)
                return
        finally:
            os.close(handle)
        if clock.monotonic() >= deadline:
            message = (
                f"guest {fqdn}: another process on this machine has been ordering it for"
                f" {patience_seconds:.0f} s; stop that process or wait for it, and run again"
            )
            raise OrderDoubtError(message)
        clock.sleep(pause)


def ensure_engine(parent: int, subject: str) -> None:
    """Refuse to spend money once Pulumi has exited; `parent` is its process id."""
    if os.getppid() != parent:
        message = (
            f"{subject}: nothing was ordered, because the Pulumi process has exited; run `galera-swarm up`"
            " again"
        )
        raise AbandonedError(message)


def _open(path: Path) -> int:
    """Open the lock's file, which has to be this user's own. Raises OrderDoubtError when it is not."""
    try:
        handle = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | os.O_NOFOLLOW, 0o600)
    except OSError as exc:
        message = f"the lock {path} cannot be opened ({exc.strerror}): remove it and run again"
        raise OrderDoubtError(message) from exc
    return handle


def _locked(handle: int, path: Path) -> bool:
    """Try to take the lock. A lock on a file that its last holder has unlinked does not count."""
    try:
        fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return path.stat().st_ino == os.fstat(handle).st_ino
    except BlockingIOError, FileNotFoundError:
        return False
