"""The context that all jobs of a backup agent share.

The notebook is the agents' shared table, and a claim is an expiring lock in it (notebook.py). An agent holds
the claim `tidy` while it prunes the restic repository, and `reading` while it needs the snapshots to stay.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from galera_swarm.services.agent_common.waiting import wait_for

from .clocks import disagreement
from .config import Config
from .notebook import Notebook, is_claimed
from .repository import Repository, SourceRepository
from .restic import Restic, SourceRestic
from .schedule import clock_offsets, right_candidates
from .sql import Cluster, SqlError


@dataclass(frozen=True, kw_only=True)
class Agent:
    """The backup agent of one member.

    It runs in its member's image, since mariadb-backup must match the server, and shares its volume.
    """

    config: Config
    cluster: Cluster
    notebook: Notebook
    repository: Repository

    @contextmanager
    def reading(self) -> Iterator[None]:
        """Keeps agents from pruning during the block. If the cluster is down, none prunes anyway."""
        with self.notebook.claim("reading", needed=False):
            with suppress(SqlError):
                wait_for(lambda: not is_claimed(self.notebook.read(), "tidy"), 900, 1)
            yield

    def clock_skew(self) -> str:
        """Describes how the members' clocks differ; empty if they agree.

        Claims and restic's locks expire by the clock, so with skew they cannot protect data from a prune.
        """
        return disagreement(clock_offsets(self.cluster.standings()), self.config.member)

    def member_to_back_up(self, failures: int = 0) -> str:
        """Return the member to back up; each failure selects the next one. Empty if none is Synced."""
        names = right_candidates(self.cluster.standings())
        return names[failures % len(names)] if names else ""


def connect(config: Config, *, to_source: bool = False) -> Agent:
    """Builds an Agent without connecting yet. to_source: use the repository of `backup.restoreFrom`."""
    cluster = Cluster(config)
    notebook = Notebook(cluster, config.member)
    repository = (
        SourceRepository(config, notebook, SourceRestic(config))
        if to_source
        else Repository(config, notebook, Restic(config))
    )
    return Agent(config=config, cluster=cluster, notebook=notebook, repository=repository)
