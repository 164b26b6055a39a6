"""The update from the last release, which every CI run tries."""

from pathlib import Path

import pytest

from tests.e2e.balancer_clients import writers
from tests.e2e.ledger import Ledger, ask, client_ports
from tests.e2e.takeover import PAUSE_SECONDS, deployed_by, take_over

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(2400)]


@pytest.mark.long
@pytest.mark.usefixtures("running_sandbox")
def test_the_clients_of_10775433_without_load_balancers_keep_their_port_and_account(tmp_path: Path) -> None:
    with deployed_by("10775433", tmp_path) as stack:
        before = stack.outputs()
        assert "loadBalancer" not in before
        ports, password = client_ports(before), before["databaseRootPassword"]
        (host,) = {ask(port, password, "SELECT SUBSTRING_INDEX(USER(), '@', -1)")[0][0] for port in ports}

        assert take_over(stack, host).longest_pause_seconds < PAUSE_SECONDS

        now = stack.outputs()
        assert (now["database"]["writers"], len(writers(now)), client_ports(now)) == ("one", 1, ports)
        for port in ports:
            with Ledger([port], password, client_host=host) as ledger:
                ledger.await_writes()
        assert ask(ports[0], password, "SELECT Host FROM mysql.user WHERE User = 'ledger'") == [(host,)]
