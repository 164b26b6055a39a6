"""A backup agent that is too busy to answer is a fault of the backups, not of its server."""

from unittest.mock import Mock

import pytest

from galera_swarm.cli.status.backup import AgentNow, ask_agent
from providers.ssh import CommandTimedOutError, UnreachableError


def test_only_a_failed_connection_makes_the_server_unreachable() -> None:
    fake_session = Mock(run=Mock(side_effect=[CommandTimedOutError("slow"), UnreachableError("gone")]))
    assert ask_agent(fake_session, "db-1", "backup-1") == AgentNow(
        server="db-1", fault="no answer within 15 s"
    )
    with pytest.raises(UnreachableError):
        ask_agent(fake_session, "db-1", "backup-1")
