"""A stack with monitoring, backups, a site, etcd and Consul, which the modules here share."""

from collections.abc import Iterator
from typing import Any

import pytest

from tests.e2e.full_stack import full_stack
from tests.e2e.stack import Stack

KEYS = {
    "servers": {"count": 3, "hostnamePrefix": "fired"},
    "network": {"subnet": "172.16.104.0/24"},
    "aerospike": {"enabled": False},
    # Nothing is due but what a test makes so.
    "backup": {"enabled": True, "schedule": "0 0 1 1 *", "verify": "0 0 1 1 *"},
    "monitoring": {"enabled": True},
}


@pytest.fixture(scope="package")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    """Yield three servers. The first has the backups and the site's uploads, and the last has Prometheus."""
    with full_stack("fired", tmp_path_factory.mktemp("fired"), keys=KEYS) as made:
        made.up(timeout=1800)
        yield made


@pytest.fixture(scope="package")
def outputs(stack: Stack) -> dict[str, Any]:
    return stack.outputs()
