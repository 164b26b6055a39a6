"""What every job of an agent works with."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from .config import Config
from .notebook import Notebook, is_claimed
from .repository import Repository, SourceRepository
from .restic import Restic, SourceRestic
from .schedule import candidates
from .sql import Cluster, SqlError
from .system import wait_for


@dataclass(frozen=True, kw_only=True)
class Agent:
    """It runs in its member's image, for mariadb-backup has to match the server, and with its files and
    volume.
    """

    config: Config
    cluster: Cluster
    notebook: Notebook
    repository: Repository

    @contextmanager
    def reading(self) -> Iterator[None]:
        """Meanwhile no agent begins to prune. The cluster may be down: then none does anyway."""
        with self.notebook.claim("reading", needed=False):
            with suppress(SqlError):
                wait_for(lambda: not is_claimed(self.notebook.read(), "tidy"), 900, 1)
            yield

    def whose_turn(self, failures: int = 0) -> str:
        """The member to back up after so many failures: each time the next one. Empty if none is Synced."""
        names = candidates(self.cluster.standings())
        return names[failures % len(names)] if names else ""


def connect(config: Config, *, to_source: bool = False) -> Agent:
    """Opens nothing yet. to_source: its repository is that of `backup.restoreFrom`."""
    cluster = Cluster(config)
    notebook = Notebook(cluster, config.member)
    repository = (
        SourceRepository(config, notebook, SourceRestic(config))
        if to_source
        else Repository(config, notebook, Restic(config))
    )
    return Agent(config=config, cluster=cluster, notebook=notebook, repository=repository)
