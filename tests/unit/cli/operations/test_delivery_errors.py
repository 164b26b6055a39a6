"""The errors of receivers, as `test-alert` reads them from Alertmanager's log."""

import pytest

from galera_swarm.cli.operations.monitoring.delivery import reasons_in


@pytest.mark.parametrize("separator", ["; ", r"\n"])
def test_each_receiver_gets_only_its_own_error(separator: str) -> None:
    errors = (
        "operators/slack[0]: notify retry canceled due to unrecoverable error after 1 attempts: 404",
        "operators/msteamsv2[0]: notify retry canceled after 8 attempts: 503: busy",
    )
    line = f'level=ERROR msg="Notify for alerts failed" err="{separator.join(errors)}"'
    assert reasons_in(line) == {"slack": "404", "msteamsv2": "503: busy"}
