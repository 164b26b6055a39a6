"""Waits for an unreachable ("silent") server that is being removed, unless it has been declared lost."""

import os
import sys
from collections.abc import Callable
from typing import NoReturn

from providers.patience import NotYet, Patience
from providers.swarm.errors import SwarmError

#: Seconds to wait while no server answers.
SILENCE_SECONDS = 60.0
#: An environment variable that declares unreachable servers permanently lost. It is set by the operator, or
#: when the whole stack is destroyed. Must match workstation/environment.py.
SILENT_VARIABLE, SILENT_ARE_GONE = "GALERA_SWARM_SILENT", "gone"


def silent_are_gone() -> bool:
    """Return whether unreachable servers have been declared permanently lost."""
    return os.environ.get(SILENT_VARIABLE) == SILENT_ARE_GONE


def await_answer(who: str, undone: str, attempt: Callable[[], str | None]) -> None:
    """Retry `attempt` until it succeeds; try only once if unreachable servers are declared lost.

    attempt: does the work, and returns None or why nothing answered. undone: describes the failure in
    messages. Raises SwarmError after SILENCE_SECONDS, since the servers may be running behind a network
    failure.
    """
    are_gone = silent_are_gone()

    def poll() -> NotYet | None:
        reason = attempt()
        if reason is not None and are_gone:
            print(f"warning: {who} {undone}: {reason}", file=sys.stderr)
        return None if reason is None or are_gone else NotYet(reason)

    def fail(reason: str) -> NoReturn:
        message = (
            f"{who} {undone} ({reason}); make that reachable and run this again, or, if it is permanently"
            f" lost, run it with {SILENT_VARIABLE}={SILENT_ARE_GONE} in the environment"
        )
        raise SwarmError(message)

    Patience(SILENCE_SECONDS).until(
        poll, who=who, gives_up=fail, describe=lambda reason: f"leaving, waits for an answer: {reason}"
    )
