"""Retries commands to a manager during the election that follows the loss of the leader."""

from providers.patience import Patience
from providers.ssh import CommandFailedError, Session

#: Seconds for the managers to elect a leader and learn of it.
ELECTION_SECONDS = 30.0
#: Docker's errors when there is no leader, and while a manager still forwards to the lost one.
_LEADERLESS = ("does not have a leader", "code = unavailable", "code = deadlineexceeded")
_GONE = (" not found", "no such node", "no such service")  # removed between `ls` and `inspect`


def must_when_led(manager: Session, command: str, *, doing: str, timeout_seconds: float = 60.0) -> str:
    """Run a command as `Session.must` does, but retry during an election, or if a listed object has vanished.
    The command must be safe to repeat.

    Raises CommandFailedError, with Docker's error if no leader was elected.
    """
    patience = Patience(ELECTION_SECONDS)
    for _ in patience.pauses():
        try:
            return manager.must(command, doing=doing, timeout_seconds=timeout_seconds)
        except CommandFailedError as exc:
            failure = exc
        if not any(words in str(failure).lower() for words in _LEADERLESS + _GONE * (" ls " in command)):
            raise failure
        if patience.is_time_to_report():
            patience.report(manager.name, f"{doing} waits for the managers to elect a leader")
    raise failure
