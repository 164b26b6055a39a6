"""Three servers with backups. Servers are slow to prepare, so the modules here share them."""

import shutil
from collections.abc import Iterator

import pytest

from galera_swarm.settings.model.backup import Backup
from tests.e2e.backups.stack_commands import await_tested, run
from tests.e2e.cloud import bring_images
from tests.e2e.stack import IN_USE, ROOT, Stack, dev_config, temporary_stack
from tests.faults.soak.site import keys_for_power_cuts

NAME = "test-vault"


@pytest.fixture(scope="package")
def stack(running_sandbox: None) -> Iterator[Stack]:
    """Yield the stack with a tested backup.

    Change it with `galera-swarm up`, since plain Pulumi does not renew the repository's copy of the state.
    """
    bring_images(Backup().image, Backup().store_image, Backup().agent_image, timeout=2700)
    made = Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml", dev_config())
    made.set("servers.hostnamePrefix", "vault")
    made.set("database.myCnf", "[mysqld]\nevent_scheduler = ON\n")
    made.set("backup.enabled", True)
    for key, value in keys_for_power_cuts().items():
        made.set(key, value)
    IN_USE.append(made)
    try:
        run(made, "up")
        await_tested(made)
        yield made
    finally:
        IN_USE.remove(made)
        made.take_away()
        made.config_file.unlink(missing_ok=True)
        shutil.rmtree(ROOT / ".secrets" / NAME, ignore_errors=True)


@pytest.fixture(scope="module")
def new_stack(stack: Stack, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    """Yield another stack, of one server. It has no backups yet, and refuses clients without TLS."""
    with temporary_stack(
        "heir",
        tmp_path_factory.mktemp("heir"),
        servers__hostnamePrefix="heir",
        servers__count=1,
        network__subnet="172.16.108.0/24",
        database__myCnf=stack.config["database"]["myCnf"],
        database__tls={"clients": "required"},
        backup__enabled=False,
    ) as made:
        made.up(timeout=1800)
        yield made
