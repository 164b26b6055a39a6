"""The modules here share one stack, in the order of their names. The last gives its backups away."""

from collections.abc import Iterator

import pytest

from tests.e2e.plain_pulumi import deploy_one_server, remove
from tests.e2e.single import STACK


@pytest.fixture(scope="package", autouse=True)
def one_server(running_sandbox: None) -> Iterator[None]:
    try:
        deploy_one_server(STACK, hostname_prefix=STACK)
        yield
    finally:
        remove(STACK)
