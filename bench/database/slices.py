"""Runs groups of processes in turns so short that the machine's varying load affects all of them alike."""

import signal
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bench.database.beside import send

SLICE_SECONDS = 0.5
#: Time after the clients have stopped, in which the members apply the rest.
SETTLE_SECONDS = 0.03


@dataclass(frozen=True)
class Side:
    """The clients' process, and the helper processes beside their servers.

    Helpers do whatever falls due while they are paused in their next slice, so they do nearly a full run's
    work within their slices. That biases the result against the side with many helpers.
    """

    clients: int
    beside: Sequence[int] = ()


def in_slices(sides: Mapping[str, Side], slices: int) -> dict[str, float]:
    """Runs each side alone that many times, and returns for how many seconds its clients ran.

    The clients are paused before and afterwards.
    """
    ran = dict.fromkeys(sides, 0.0)
    beside = [pid for side in sides.values() for pid in side.beside]
    send(beside, signal.SIGSTOP)
    try:
        for _ in range(slices):
            for name, side in sides.items():
                begun = time.monotonic()
                send([*side.beside, side.clients], signal.SIGCONT)
                time.sleep(SLICE_SECONDS)
                send([side.clients], signal.SIGSTOP)
                ran[name] += time.monotonic() - begun
                time.sleep(SETTLE_SECONDS)
                send(side.beside, signal.SIGSTOP)
    finally:
        send(beside, signal.SIGCONT)
    return ran
