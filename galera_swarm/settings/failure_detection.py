"""The default of `database.failureDetection`: `tolerant`, unless the members already run with `fast`.

The key sets how soon Galera evicts a silent member. `settings.parse` calls `kept` with the result of
`runs_fast` for Pulumi's state, so that the newer default restarts no running cluster.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from galera_swarm.settings.default_tls import member_environments
from galera_swarm.settings.model import StackConfig

#: Only tolerant members have this variable (components/galera/timeouts.py).
SILENCE_VARIABLE: Final = "GALERA_EXTRA_SILENCE_SECONDS"


def runs_fast(resources: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a state's resources have members, and none of them is tolerant."""
    environments = member_environments(resources)
    return bool(environments) and not any(SILENCE_VARIABLE in environment for environment in environments)


def kept(config: StackConfig, *, fast: bool) -> StackConfig:
    """Choose `fast` if the stack runs with it and the configuration makes no choice."""
    if not fast or config.database.failure_detection is not None:
        return config
    database = config.database.model_copy(update={"failure_detection": "fast"})
    return config.model_copy(update={"database": database})
