"""Runs the cluster's scheduled events on this member, or leaves them to another, as `event_rules.py` says."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.supervisor import event_rules as rules
from galera_swarm.services.supervisor.event_rules import NOBODY, Duty, Own, Reading, Role, Scheduler, Step
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.register import Register
from galera_swarm.services.supervisor.sql import SqlError, is_refusal
from galera_swarm.services.supervisor.state import State

#: This file in the volume has the configured event_scheduler, for the next start.
_SETTING = "scheduler"
#: The seconds until the next turn: while the member is not Primary, as a rule, and while it has no events.
_SOON, _USUAL, _RARELY = 0.25, 0.5, 5.0
_DENIED, _NO_QUORUM, _CONFLICT = 1045, 1047, 1213


class Events:
    """Has its own thread, since it reads the volume and waits for commits."""

    def __init__(
        self, state: State, register: Register, clock: Callable[[], float], *, has_single_writer: bool
    ) -> None:
        self._state, self._register, self._clock = state, register, clock
        self._has_single_writer = has_single_writer
        self._vacant_since: float | None = None
        self._last_error = ""

    def turn(self) -> float:
        """Act once, and return the seconds until the next turn."""
        phase, pause = self._state.observe().phase, _SOON
        with self._logging_errors():
            if phase == "primary":
                pause = _RARELY
                self._register.log_in()
                pause = _USUAL
                pause = self._coordinate()
            elif phase == "nonprimary":
                self._halt()
        return pause

    def _coordinate(self) -> float:
        state = self._state
        if not (state.volume.data / "mysql/galera_swarm_events.ibd").exists():
            return self._create_register()
        with self._logging_errors():  # A member that cannot write must still learn that it has to stop.
            self._register.record(starts=state.runs_events)
        reading = self._register.read()
        if reading is None:
            return self._create_register()
        # A standby stops its scheduler itself (standby.py), so its table is looked for afterwards.
        own = Own(
            last_set=self._last_set(),
            is_standby=state.volume.read_only_table() is not None,
            has_new_setting=self._has_new_setting(),
            is_leaving=state.leaves_events,
        )
        role = self._role(reading)
        for step in rules.choose_steps(own, reading, role, self._vacant_seconds(role, reading)):
            self._take(step, reading)
        if state.runs_events:
            return rules.runner_pause(time.time())
        return _RARELY if reading.scheduler is Scheduler.DISABLED else _USUAL

    def _create_register(self) -> float:
        """It is created only once events are enabled. An older setting would undo the manual switch."""
        self._forget_setting()
        if Scheduler.ON in (self._state.scheduler, self._register.scheduler()):
            self._register.create()
            return _SOON
        self._halt()
        return _RARELY

    def _last_set(self) -> Scheduler | None:
        if self._state.switches_events:
            return None
        return Scheduler.ON if self._state.runs_events else Scheduler.OFF

    def _role(self, reading: Reading) -> Role:
        state = self._state
        if self._has_single_writer:
            return rules.role_by_writer(state.name, reading, is_writer=state.is_writer)
        return rules.role_by_age(state.name, reading, state.member_names())

    def _vacant_seconds(self, role: Role, reading: Reading) -> float:
        now = self._clock()
        since = now if self._vacant_since is None else self._vacant_since
        self._vacant_since = since if role.duty is Duty.CLAIM and reading.is_on else None
        return now - since

    def _take(self, step: Step, reading: Reading) -> None:
        register, name = self._register, self._state.name
        match step:
            case Step.START:
                self._start()
            case Step.STOP:
                with self._stopping():
                    register.record(starts=True)
            case Step.GIVE:
                self._hand_over(runner=reading.wanted, wanted=NOBODY)
            case Step.RELEASE:
                others = (member for member in self._state.member_names() if member != name)
                self._hand_over(runner=NOBODY, wanted=next(others, NOBODY))
            case Step.WANT:
                register.want(name)
            case Step.CLAIM:
                register.replace_runner(reading.runner, name)
                register.forget_wanted()
            case Step.APPLY_STATUSES:
                self._log(*register.apply_statuses())
            case Step.SWITCH_AS_CONFIGURED:
                register.switch(is_on=self._state.scheduler == Scheduler.ON)
                self._forget_setting()
            case Step.SWITCH_AS_SET:
                register.switch(is_on=reading.scheduler is Scheduler.ON)
                say(
                    f"event_scheduler was set to {reading.scheduler} manually;"
                    " applying that to the whole cluster"
                )

    # ---- this member's scheduler ----

    def _start(self) -> None:
        self._state.switches_events = True
        self._state.runs_events = True
        self._log(*self._register.start_scheduler())
        self._state.switches_events = False
        say("This member now runs the cluster's events")

    @contextmanager
    def _stopping(self) -> Iterator[None]:
        """Stop the scheduler. The writer's handover and a stop wait until the block has ended too."""
        self._state.switches_events = True
        self._register.stop_scheduler()
        yield
        self._state.runs_events = False
        self._state.switches_events = False

    def _halt(self) -> None:
        """Stop the scheduler where its last starts cannot be recorded."""
        if self._last_set() is not Scheduler.OFF:
            with self._stopping():
                pass

    def _hand_over(self, *, runner: str, wanted: str) -> None:
        with self._stopping():
            self._register.record(starts=True)
            self._register.want(wanted)
            self._register.replace_runner(self._state.name, runner)
        say("Handed the cluster's events over to another member")

    # ---- the configured value ----

    def _has_new_setting(self) -> bool:
        state = self._state
        if not state.is_scheduler_new:
            return False
        previous, is_bootstrap = state.volume.read(_SETTING), state.activity == "bootstrapping"
        if rules.applies_setting(state.scheduler, previous, is_bootstrap=is_bootstrap):
            return True
        self._forget_setting()
        return False

    def _forget_setting(self) -> None:
        """Keep the value for the next start's comparison, unless the volume is full."""
        if self._state.is_scheduler_new:
            with suppress(OSError):
                self._state.volume.write(_SETTING, self._state.scheduler)
            self._state.is_scheduler_new = False

    # ---- the log ----

    @contextmanager
    def _logging_errors(self) -> Iterator[None]:
        """A conflict or a loss of quorum is expected, and the next turn tries again."""
        try:
            yield
        except SqlError as exc:
            code, text = exc.args if is_refusal(exc) else (0, "")
            if code == _DENIED:
                self._log(f"ERROR {code}: no event runs here until root@localhost has the stack's password")
            elif code not in (_CONFLICT, _NO_QUORUM) and "Not connected to Primary" not in text:
                self._log(f"ERROR {code}: {text}" if code else repr(exc))

    def _log(self, *errors: str) -> None:
        """Log the errors, unless they repeat the last ones."""
        if errors and (text := "; ".join(errors)) != self._last_error:
            self._last_error = text
            say(f"Event coordination failed: {text}")


def hand_over_events(state: State) -> None:
    """Call this before the server stops, so that the next runner continues at once."""
    state.leaves_events = True
    if not wait_for(lambda: not state.runs_events, 5, every=0.05):
        say("Could not hand the cluster's events over to another member")
