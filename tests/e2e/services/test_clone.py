"""The restore commands on a stack: a table comes back, and another stack's repository is only ever read.

The other stack's repository is a copy of this stack's own, which then goes on without it.
"""

import json
from collections.abc import Iterator

import pytest

from galera_swarm.settings.model.backup import Backup, BackupSource, BackupStore
from tests.e2e.cloud import bring_images, docker, node_container
from tests.e2e.services.stack_commands import run, sql
from tests.e2e.stack import Stack, await_condition, temporary_stack

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

PASSWORD = "the-password-of-both"
OWN, SOURCE = BackupStore().path, BackupSource().path


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    bring_images(Backup().image, Backup().store_image, Backup().agent_image, timeout=2700)
    with temporary_stack(
        "clone",
        tmp_path_factory.mktemp("clone"),
        servers__hostnamePrefix="clone",
        servers__count=1,
        network__subnet="172.16.121.0/24",
        database__myCnf="[mysqld]\nevent_scheduler = ON\n",
        backup={"enabled": True, "password": PASSWORD, "restoreFrom": {"password": PASSWORD}},
    ) as made:
        made.up(timeout=1800)
        yield made


def on_server(script: str) -> str:
    return docker("exec", node_container("clone-1"), "sh", "-c", script)


def test_a_dropped_table_comes_back_as_in_the_tutorial(stack: Stack) -> None:
    def is_tested() -> bool:
        listed = json.loads(run(stack, "backups", "--own", "--json", status=None) or '{"backups": []}')
        return any(backup["restoreTested"] for backup in listed["backups"])

    await_condition("the first backup and its restore test", is_tested, timeout=600, every=5)
    sql(stack, "CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1), (2)")
    sql(stack, "CREATE EVENT mails ON SCHEDULE EVERY 1 DAY DO DO 0; DROP TABLE orders")
    before = run(stack, "backups", "--own", "--find", "DROP TABLE orders").splitlines()[1].split()[3]
    run(stack, "restore", "--own", "--to", before, "--table", "demo.orders", "--into", "demo_restored")
    moved = sql(stack, "RENAME TABLE demo_restored.orders TO orders; SELECT SUM(id) FROM orders")
    assert moved[-1] == "3"


def test_a_clone_has_the_other_repositorys_data_with_events_off(stack: Stack) -> None:
    assert "no backup repository" in run(stack, "backups", status=1)
    assert "RENAME" in run(stack, "backups", "--own", "--find", "RENAME")  # and so it is archived
    store = "$(docker ps -qf name=backup-store)"
    on_server(f"docker pause {store} && cp -a {OWN}/. {SOURCE}/ && docker unpause {store}")
    files = f"find {SOURCE} -printf '%p %s %T@\\n' | sort"
    untouched = on_server(files)
    sql(stack, "INSERT INTO orders VALUES (4)")
    found = json.loads(run(stack, "backups", "--find", "DROP TABLE orders", "--json"))["statements"]
    run(stack, "restore", "--to", found[0]["restoreTo"], "--table", "demo.orders", "--into", "from_source")
    assert sql(stack, "SELECT SUM(id) FROM from_source.orders")[-1] == "3"

    run(stack, "restore", "--yes")

    assert sql(stack, "SELECT SUM(id) FROM orders")[-1] == "3"
    assert sql(stack, "SELECT status FROM mysql.event WHERE db = 'demo'")[-1] == "DISABLED"
    assert on_server(files) == untouched
    assert " ro," in on_server("docker exec $(docker ps -qf name=backup-source) grep ' /data ' /proc/mounts")
    assert stack.changes() == {}
