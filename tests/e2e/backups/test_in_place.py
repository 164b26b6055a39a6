"""A whole stack is restored to a moment, under a writing client."""

import pytest

from tests.e2e.backups.stack_commands import (
    all_is_as_the_stack_has_it,
    back_up,
    in_store,
    more_rows,
    newest,
    run,
)
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Ledger, connect
from tests.e2e.stack import Stack

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]


def last_gtid(cluster: Cluster) -> str:
    """Return the GTID of the clients' last write, read on the first member once it has caught up."""
    connection = connect(cluster.endpoints[0], cluster.password, seconds=30)
    with connection, connection.cursor() as cursor:
        cursor.execute("SET SESSION wsrep_sync_wait = 1")
        cursor.execute("SELECT @@gtid_binlog_pos")
        return next(gtid for gtid in str(cursor.fetchone()[0]).split(",") if gtid.startswith("1-"))


def test_back_to_the_newest_moment(stack: Stack) -> None:
    outputs = stack.outputs()
    cluster = Cluster.of(outputs)
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        back_up(stack, outputs)
        kept = more_rows(ledger)
        in_store(outputs)
        run(stack, "restore", "--yes")
        more_rows(ledger)
    print(f"{ledger.longest_pause_seconds:.1f} s without a write")
    for endpoint in cluster.endpoints:
        assert ledger.lost_on(endpoint).isdisjoint(kept)
    all_is_as_the_stack_has_it(stack, outputs)


def test_back_to_a_transaction_before_a_table_was_dropped_and_a_password_changed(stack: Stack) -> None:
    outputs = stack.outputs()
    cluster = Cluster.of(outputs)
    password = outputs["databaseUserPasswords"]["demo@%"]
    with Ledger(cluster.endpoints, cluster.password) as ledger:
        cluster.ask(cluster.members[0], "ALTER USER demo@'%' IDENTIFIED BY 'of another time'")
        back_up(stack, outputs)
        kept = more_rows(ledger)
        gtid = last_gtid(cluster)
        until = len(ledger.acknowledged) + 1  # one may be in flight
        more_rows(ledger)
        cluster.ask(cluster.members[0], f"ALTER USER demo@'%' IDENTIFIED BY '{password}'")
        cluster.ask(cluster.members[0], "DROP TABLE ledger.entries")
        late = set(ledger.acknowledged[until:])
        in_store(outputs)
        # GTIDs were used again, so the backup has to be named.
        done = stack.make("restore", f"TO={gtid}", f"BACKUP={newest(outputs).id}", "YES=1")
        assert done.returncode == 0, done.stderr
        more_rows(ledger)
    assert f"the last transaction in it is {gtid}" in done.stderr
    for endpoint in cluster.endpoints:
        lost = ledger.lost_on(endpoint)
        assert lost.isdisjoint(kept)
        assert lost >= late
    all_is_as_the_stack_has_it(stack, outputs)
