"""Members that differ, on a stack without backups, by the commands of the runbooks."""

import pytest

from tests.e2e.cluster import Cluster
from tests.e2e.differences import a_lost_vote_is_reported_until_acknowledged, is_found_and_repaired
from tests.e2e.stack import Stack

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]


def test_a_difference_is_found_and_repaired(stack: Stack, cluster: Cluster) -> None:
    is_found_and_repaired(stack, cluster)


def test_a_lost_vote_is_reported_until_acknowledged(stack: Stack, cluster: Cluster) -> None:
    a_lost_vote_is_reported_until_acknowledged(stack, cluster)
