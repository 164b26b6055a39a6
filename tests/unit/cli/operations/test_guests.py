"""The defaults that `operations.guests` shares with the settings."""

from galera_swarm.cli.operations.guests.left import DEFAULT_PREFIX
from galera_swarm.settings.model.servers import Servers


def test_the_prefix_of_host_names_is_that_of_the_settings() -> None:
    assert Servers().hostname_prefix == DEFAULT_PREFIX
