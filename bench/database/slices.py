"""Groups of processes that have the machine in turns so short that its moods fall on all of them alike."""

import signal
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bench.database.beside import send

SLICE_SECONDS = 0.5
#: After the clients have stopped, in which the members apply what is left.
SETTLE_SECONDS = 0.03


@dataclass(frozen=True)
class Side:
    """The process of the clients, and those that work beside their servers.

    Whatever of the latter falls due while they stand still is done in their next slice. So they do in
    their slices nearly all that they would do in the whole time: this counts against who has many.
    """

    clients: int
    beside: Sequence[int] = ()


def in_slices(sides: Mapping[str, Side], slices: int) -> dict[str, float]:
    """Let each run by itself that often; tells for how many seconds its clients ran. Those stand still
    before and afterwards.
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
