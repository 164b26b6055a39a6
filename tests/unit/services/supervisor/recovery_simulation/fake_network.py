"""Carries requests between the members, whom it knows by their addresses."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import partial
from math import inf
from random import Random

from tests.unit.services.supervisor.recovery_simulation.fake_clock import FakeClock, sleep


class FakeNetwork:
    """Each fault is stored as the time at which it ends.

    blocked: the first address cannot connect to the second, which says nothing about the reverse.
    slow, lossy: this concerns the supervisors' messages from and to an address.
    """

    def __init__(self, clock: FakeClock, random: Random) -> None:
        self._clock, self._random = clock, random
        self.blocked: dict[tuple[str, str], float] = defaultdict(float)
        self.slow: dict[str, float] = defaultdict(float)
        self.lossy: dict[str, float] = defaultdict(float)

    def are_linked(self, one: str, other: str) -> bool:
        """Galera needs both directions."""
        return self.blocked[one, other] <= self._clock.now >= self.blocked[other, one]

    def delay(self, sender: str, receiver: str) -> float:
        """Return the seconds that a request or its reply takes, which are infinite if it is lost."""
        now, draw = self._clock.now, self._random.random
        if self.blocked[sender, receiver] > now:
            return inf
        if (self.lossy[sender] > now or self.lossy[receiver] > now) and draw() < 0.25:
            return inf
        if self.slow[sender] > now or self.slow[receiver] > now:
            return 10 * draw() ** 6  # A few outlast every timeout.
        return draw() / 50

    async def ask[T](
        self, sender: str, requests: Sequence[tuple[str, Callable[[], T | None]]], seconds: float
    ) -> list[T | None]:
        """Send each to its address, and return their replies, with None for those that do not come in time.

        A request is served even if its sender has given up or crashed meanwhile.
        """
        replies: list[T | None] = [None] * len(requests)

        def serve(index: int, is_in_time: bool) -> None:
            reply = requests[index][1]()
            if is_in_time:
                replies[index] = reply

        longest = 0.0
        for index, (address, _) in enumerate(requests):
            there, back = self.delay(sender, address), self.delay(sender, address)
            longest = max(longest, there + back)
            if there < inf:
                self._clock.after(there, partial(serve, index, there + back < seconds))
        await sleep(min(longest, seconds))
        return replies
