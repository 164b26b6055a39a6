"""The type of a failed check, whether of the configuration, a server or a replication source."""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class FailedCheck:
    """What a check has found. text: what is wrong, for the user. A warning stops nothing.

    Subclasses add the place: a key (settings/problems.py) or a server (providers/server_checks.py).
    """

    text: str
    is_warning: bool = field(default=False, kw_only=True)
