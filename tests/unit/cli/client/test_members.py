"""Tests how the failure of a script in a member is reported."""

import pytest

from galera_swarm.cli.client.members import failure_of
from providers.ssh import Completed


@pytest.mark.parametrize("status", [124, 137])
def test_a_timeout_is_named_instead_of_the_unfinished_output(status: int) -> None:
    done = Completed(exit_status=status, stdout="GRANT USAGE IDENTIFIED BY PASSWORD '*3E21'", stderr="")
    assert failure_of(done) == f"it timed out or was killed (exit status {status})"
