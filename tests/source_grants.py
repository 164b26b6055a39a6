"""The privileges that the manual tells users to give the replication account."""

from galera_swarm.services.replication.replication_agent.checks_privileges import (
    grant_statement,
    to_cut_over,
    to_release_tables,
    to_replicate,
)


def grant_statements(account: str, *, is_mysql: bool) -> list[str]:
    """Return the GRANT statements that the manual shows."""
    groups = [needed(is_mysql=is_mysql) for needed in (to_replicate, to_cut_over, to_release_tables)]
    return [grant_statement(group, account) for group in groups if group]
