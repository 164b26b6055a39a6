"""Which member runs the events, and what it does next."""

import pytest

from galera_swarm.services.supervisor import event_rules as rules
from galera_swarm.services.supervisor.event_rules import Duty, Own, Reading, Role, Scheduler

ON, OFF, DISABLED = Scheduler
RUNNING, RUNS = Own(last_set=ON), Reading(scheduler=ON)


@pytest.mark.parametrize(
    ("runner", "wanted", "view", "role"),
    [
        # The deciding member is m2.
        ("m2", "-", "m1 m2 m3", Role(Duty.RUN)),
        ("m2", "m3", "m1 m2 m3", Role(Duty.RUN)),  # a younger one has to wait
        ("m2", "m1", "m1 m2 m3", Role(Duty.GIVE)),
        ("m2", "m1", "m2 m3", Role(Duty.RUN)),  # it is gone again
        ("m1", "-", "m1 m2 m3", Role(Duty.NONE)),
        ("m3", "-", "m1 m2 m3", Role(Duty.WANT)),  # it came back, and takes the writes again
        ("m3", "m1", "m1 m2 m3", Role(Duty.NONE)),
        ("m3", "m2", "m1 m2 m3", Role(Duty.NONE)),
        ("-", "-", "m2 m3", Role(Duty.CLAIM, 0)),
        ("-", "-", "m1 m2 m3", Role(Duty.CLAIM, 2)),
        ("m1", "-", "m2 m3", Role(Duty.CLAIM, 0)),  # the runner is gone
        ("m1", "m1", "m3 m2", Role(Duty.CLAIM, 2)),
        ("-", "m2", "m1 m2 m3", Role(Duty.CLAIM, 0)),  # m1 leaves, and has named it
        ("m1", "-", "", Role(Duty.NONE)),
        ("m2", "-", "m1 m3", Role(Duty.NONE)),  # this one is not in the view
    ],
)
def test_which_member_runs_the_events(runner: str, wanted: str, view: str, role: Role) -> None:
    assert rules.role_by_age("m2", Reading(runner=runner, wanted=wanted), view.split()) == role


@pytest.mark.parametrize(
    ("is_writer", "runner", "duty"),
    [
        (True, "m2", Duty.RUN),
        (True, "m1", Duty.CLAIM),
        (True, "-", Duty.CLAIM),
        (False, "m2", Duty.RELEASE),
        (False, "m1", Duty.NONE),
        (False, "-", Duty.NONE),
    ],
)
def test_a_single_writer_runs_the_events(*, is_writer: bool, runner: str, duty: Duty) -> None:
    assert rules.role_by_writer("m2", Reading(runner=runner), is_writer=is_writer) == Role(duty)


@pytest.mark.parametrize(
    ("own", "reading", "duty", "steps"),
    [
        (Own(), Reading(), Duty.RUN, "START APPLY_STATUSES"),
        (RUNNING, RUNS, Duty.RUN, ""),
        (RUNNING, Reading(scheduler=ON, has_unapplied=True), Duty.RUN, "APPLY_STATUSES"),
        (Own(), Reading(has_unapplied=True), Duty.NONE, "APPLY_STATUSES"),
        (RUNNING, RUNS, Duty.NONE, "STOP"),  # another member has taken over
        (RUNNING, RUNS, Duty.WANT, "STOP WANT"),
        (RUNNING, RUNS, Duty.GIVE, "GIVE"),
        (RUNNING, RUNS, Duty.RELEASE, "RELEASE"),
        (Own(), Reading(), Duty.CLAIM, "CLAIM"),
        # The cluster's switch is off.
        (RUNNING, Reading(scheduler=ON, is_on=False), Duty.RUN, "STOP"),
        (Own(), Reading(is_on=False), Duty.RUN, ""),
        (Own(), Reading(is_on=False), Duty.WANT, ""),
        (Own(), Reading(is_on=False), Duty.CLAIM, ""),
        # Somebody has set the scheduler, unless that was a standby's script or the supervisor itself.
        (RUNNING, Reading(), Duty.RUN, "SWITCH_AS_SET STOP"),
        (Own(), RUNS, Duty.NONE, "SWITCH_AS_SET STOP"),
        (Own(last_set=ON, is_standby=True), Reading(), Duty.RUN, "STOP"),
        (Own(last_set=None), Reading(), Duty.RUN, "STOP"),
        (Own(), Reading(scheduler=DISABLED), Duty.CLAIM, ""),
        (Own(is_standby=True, has_new_setting=True), Reading(has_unapplied=True), Duty.RUN, ""),
        (Own(has_new_setting=True), Reading(scheduler=DISABLED), Duty.RUN, "SWITCH_AS_CONFIGURED"),
        (Own(last_set=ON, is_leaving=True), RUNS, Duty.RUN, "RELEASE"),
        (Own(last_set=ON, is_leaving=True), RUNS, Duty.NONE, "STOP"),
        (Own(is_leaving=True), Reading(), Duty.CLAIM, ""),
    ],
)
def test_the_steps_of_a_turn(own: Own, reading: Reading, duty: Duty, steps: str) -> None:
    assert [step.name for step in rules.choose_steps(own, reading, Role(duty), 0)] == steps.split()


@pytest.mark.parametrize(("fraction", "pause"), [(0, 0.04), (0.05, 0.25), (0.31, 0.73), (0.99, 0.05)])
def test_the_runner_looks_just_after_each_second(fraction: float, pause: float) -> None:
    assert rules.runner_pause(1_700_000_000 + fraction) == pytest.approx(pause, abs=1e-5)
