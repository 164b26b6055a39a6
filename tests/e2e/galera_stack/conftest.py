"""A stack with only the default services. Servers are slow to prepare, so the modules here share them."""

from collections.abc import Iterator

import pytest

from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.docker_keys import REACHING, merged
from tests.e2e.stack import Stack, dev_config, temporary_stack

NAME = "spine"
#: The newer generation; the stacks of the other directories are of the older one.
SYSTEM, IMAGE = "DEBIAN_13_64", "mariadb:11.8"
#: The keys that the tests here set themselves, or need at their default.
_TESTS_OWN = {"clusterName", "members", "myCnf", "port", "rootPassword", "writers"}


@pytest.fixture(scope="package")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    """Yield three servers, ordered by the first `up` of the first module that asks; destroyed after the last
    one.

    A module brings up what it needs, its tests run in order, and it leaves three Synced members behind. Every
    optional key of the database and its network that reaches an object in the swarm is set.
    """
    keys = {key: value for key, value in REACHING["database"].items() if key not in _TESTS_OWN}
    bring_images(IMAGE, systems=[SYSTEM])
    with temporary_stack(
        NAME,
        tmp_path_factory.mktemp(NAME),
        servers__hostnamePrefix=NAME,
        servers__os=SYSTEM,
        network=REACHING["network"],
        database=merged(dev_config()["database"], {**keys, "image": IMAGE}),
    ) as made:
        yield made


@pytest.fixture(scope="package")
def deployed(stack: Stack) -> None:
    stack.up()


@pytest.fixture(scope="module")
def cluster(stack: Stack, deployed: None) -> Cluster:
    """Return the members as the module finds them; an earlier one may have changed password or servers."""
    return Cluster.of(stack.outputs())
