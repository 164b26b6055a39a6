"""The modules here share one stack with backups and monitoring, and each leaves it healthy."""

import json
from collections.abc import Iterator

import pytest

from tests.e2e.address.site import Site, deployed
from tests.e2e.cloud import bring_images
from tests.e2e.full_stack import images_of
from tests.e2e.stack import await_condition, dev_config

_SECTIONS = {"backup": {"enabled": True}, "monitoring": {"enabled": True}}


@pytest.fixture(scope="package")
def site(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    bring_images(*images_of(dev_config() | _SECTIONS), timeout=2700)
    with deployed("address", tmp_path_factory.mktemp("address"), **_SECTIONS) as made:

        def is_tested() -> bool:
            backup = json.loads(made.run("status", "--json", status=None))["backup"]
            return bool(backup["restoreTest"]["state"] == "good")

        # A restore test that a fault interrupts counts as failed until the next backup.
        await_condition("the first restore test", is_tested, timeout=600, every=5)
        yield made
