"""Delays a joiner whose transfers keep failing: rule 3 of "Failed transfers" in member-rules.md."""

from contextlib import suppress

from galera_swarm.services.supervisor.volume import Volume

#: The count of consecutive failed SSTs, and the time of the last.
SST_FAILURES = "sst-failures"


def read_failures(volume: Volume) -> tuple[int, int]:
    count, _, time = volume.read(SST_FAILURES).partition(" ")
    return (int(count), int(time)) if count.isdecimal() and time.isdecimal() else (0, 0)


def count_failure(volume: Volume, now: int) -> None:
    with suppress(OSError):
        volume.write(SST_FAILURES, f"{read_failures(volume)[0] + 1} {now}")


def must_back_off(failures: int, failed_at: int, now: float) -> bool:
    """Each attempt loads a donor. From the third failure on, the delay is 30 s, doubling up to 8 minutes.

    A clock that was set back ends the delay.
    """
    return failures >= 3 and failed_at <= now < failed_at + (30 << min(failures - 3, 4))
