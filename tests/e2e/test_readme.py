"""The README on the current stable Debian. CI always runs this."""

import pytest

from galera_swarm.sandbox.nodes.image_sources import TRIXIE
from tests.e2e.readme import follow_as_root

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(5400)]


def test_root_follows_the_readme_on_debian_13() -> None:
    follow_as_root(TRIXIE)
