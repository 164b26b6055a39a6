"""The types of a configuration check: a small pure function that yields the problems that it finds.

`settings.parse` runs the checks after it has validated the types, before anything is deployed.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path

from galera_swarm.settings.default_tls import MemberTls
from galera_swarm.settings.existing import Records
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.problems import Problem
from galera_swarm.settings.writers import Deployed


@dataclass(frozen=True, kw_only=True)
class Context:
    """The input of a check."""

    config: StackConfig
    stack: str
    root: Path
    #: Keys or sections known to be encrypted; None when that is not known.
    secret_keys: Collection[str] | None = None
    #: The images that the stack runs, by their keys; None when that is not known.
    running: Mapping[str, str] | None = None
    #: The members' deployed TLS modes; None for a new stack, or if unknown.
    running_tls: MemberTls | None = None
    #: Whether `database.datacenterAware` is off only because the database was deployed without it.
    kept_unaware: bool = False
    #: Whether the cluster's initial bootstrap has succeeded.
    is_bootstrapped: bool = False
    #: `servers.existing` in the order of the file, which the keys of problems refer to.
    listed: Sequence[ExistingServer] = ()
    #: The fields of `servers` that the user has set.
    given_server_keys: frozenset[str] = frozenset()
    #: What the stack has recorded of existing servers.
    records: Records = field(default_factory=dict)
    #: Who publishes the SQL ports now.
    deployed: Deployed = field(default_factory=Deployed)
    today: date = field(default_factory=date.today)


@dataclass(frozen=True, kw_only=True)
class Check:
    """One check of the configuration.

    `reads` lists the keys that it depends on. The check is skipped while one of them has no known value: it
    is invalid, misspelt or still encrypted.
    """

    reads: tuple[str, ...]
    find: Callable[[Context], Iterable[Problem]]
