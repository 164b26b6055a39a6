"""Decides which member runs the scheduled events (CREATE EVENT), so that each runs once per due time.

By default, an event runs on every member whose data came with it. A new event runs only on the member that
received the statement, and stops when that member is lost.

So event_scheduler is on at one member only, the runner, and the setting acts as a switch for the whole
cluster: the configured value, until somebody sets it manually. Members coordinate through a table, the
register. The runner records there which events it has started, and its successor at once starts whatever fell
due since.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, StrEnum, auto

#: In the register, this stands in place of a member's name.
NOBODY = "-"
#: If the runner is gone, a member waits this long for each older one to claim the events.
_CLAIM_SECONDS = 2


class Scheduler(StrEnum):
    """A value of event_scheduler."""

    ON = "ON"
    OFF = "OFF"
    DISABLED = "DISABLED"  # It cannot be switched on while this server runs.


@dataclass(frozen=True, kw_only=True)
class Reading:
    """The register, and this server's scheduler.

    wanted: an older member that wants to take over, or the one that a leaving runner has named.
    is_on: the cluster's switch.
    has_unapplied: the status of an event on this server has yet to follow the register.
    """

    scheduler: Scheduler = Scheduler.OFF
    runner: str = NOBODY
    wanted: str = NOBODY
    is_on: bool = True
    has_unapplied: bool = False


@dataclass(frozen=True, kw_only=True)
class Own:
    """This member's state.

    last_set: the value that the supervisor gave the scheduler, or None if it was interrupted at that.
    has_new_setting: the configured value has yet to be written to the register.
    is_leaving: the server is about to stop.
    """

    last_set: Scheduler | None = Scheduler.OFF
    is_standby: bool = False
    has_new_setting: bool = False
    is_leaving: bool = False


class Duty(Enum):
    NONE = auto()
    RUN = auto()
    GIVE = auto()  # Make the wanted member the runner.
    RELEASE = auto()  # Name a successor, but let any member step in.
    WANT = auto()
    CLAIM = auto()


@dataclass(frozen=True)
class Role:
    """after: the seconds for which a claim waits."""

    duty: Duty
    after: int = 0


class Step(Enum):
    START = auto()
    STOP = auto()
    GIVE = auto()  # This and RELEASE stop the scheduler too.
    RELEASE = auto()
    WANT = auto()
    CLAIM = auto()
    APPLY_STATUSES = auto()
    SWITCH_AS_CONFIGURED = auto()
    SWITCH_AS_SET = auto()


def applies_setting(setting: str, previous: str, *, is_bootstrap: bool) -> bool:
    """The configured value applies when it has changed, and when the whole cluster starts.

    previous: its value at the last start. A new member has none, and follows the others.
    """
    return is_bootstrap or previous not in ("", setting)


def role_by_age(name: str, reading: Reading, members: Sequence[str]) -> Role:
    """The runner should be the writer, so that events and clients write on the same member.

    Live members hand the role over. If the runner is gone, the oldest member claims it, or the next one if
    the oldest does not. members: the view, oldest first.
    """
    if name not in members:
        return Role(Duty.NONE)
    older = members[: members.index(name)]
    if reading.runner not in members:
        return Role(Duty.CLAIM, 0 if reading.wanted == name else _CLAIM_SECONDS * len(older))
    if reading.runner == name:
        return Role(Duty.GIVE if reading.wanted in older else Duty.RUN)
    is_first = reading.runner not in older and reading.wanted not in (*older, name)
    return Role(Duty.WANT if is_first else Duty.NONE)


def role_by_writer(name: str, reading: Reading, *, is_writer: bool) -> Role:
    """An event runs as its definer, and so fails on any member but a single writer.

    A claim does not wait: the former writer is read-only, and stops its scheduler at its next turn.
    """
    if reading.runner == name:
        return Role(Duty.RUN if is_writer else Duty.RELEASE)
    return Role(Duty.CLAIM if is_writer else Duty.NONE)


def choose_steps(own: Own, reading: Reading, role: Role, vacant_seconds: float) -> list[Step]:
    """Apply the first rule that fits. vacant_seconds: for how long this member could have claimed."""
    stop = [] if own.last_set is Scheduler.OFF else [Step.STOP]
    if own.is_standby or own.last_set is None:  # What we left half done must not count as a manual setting.
        return stop
    if own.has_new_setting:
        return [Step.SWITCH_AS_CONFIGURED]
    if reading.scheduler is Scheduler.DISABLED:
        return []
    if reading.scheduler is not own.last_set:
        return [Step.SWITCH_AS_SET, Step.STOP]
    if own.is_leaving:
        return [Step.RELEASE] if role.duty in (Duty.RUN, Duty.GIVE, Duty.RELEASE) else stop
    apply = [Step.APPLY_STATUSES] if reading.has_unapplied else []
    match role.duty:
        case Duty.RUN if reading.is_on:
            return apply if own.last_set is Scheduler.ON else [Step.START, Step.APPLY_STATUSES]
        case Duty.GIVE:
            return [Step.GIVE, *apply]
        case Duty.RELEASE:
            return [Step.RELEASE, *apply]
        case Duty.WANT if reading.is_on:
            return [*stop, Step.WANT, *apply]
        case Duty.CLAIM if reading.is_on and vacant_seconds >= role.after:
            return [*stop, Step.CLAIM, *apply]
    return [*stop, *apply]  # Another member may have taken over while this one was away.


def runner_pause(unix_time: float) -> float:
    """Events start on the second, and run again if the runner dies before it has recorded the start.

    So its turns are just after each second, and once more in case the server was late.
    """
    fraction = unix_time % 1
    return next(turn for turn in (0.04, 0.3, 1.04) if turn > fraction) - fraction
