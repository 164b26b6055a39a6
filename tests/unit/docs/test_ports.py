"""The manual lists the ports of every service. tests/e2e/services/test_access.py looks at a real server."""

from galera_swarm.settings.ports import ports_of
from tests.manual_ports import documented_ports
from tests.unit.components.stacks import EVERYTHING
from tests.unit.settings.config import sound, spoil


def test_the_manual_lists_the_ports_that_the_firewall_knows() -> None:
    config = sound(spoil(EVERYTHING)).config
    opened = {port.number for server in config.servers.names for port in ports_of(config, server)}
    assert documented_ports("On the servers", without=("SSH", "chrony")) == opened
