"""A rolling upgrade from one MariaDB release series to another, while clients write."""

import pytest

from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import IMAGE, Ledger, Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

NEXT = "mariadb:11.8"
#: Asks MariaDB's own tool, whose exit status 1 means yes.
IS_UPGRADED = """
! ls /var/lib/mysql/mysql/galera_swarm_upgrade* 2>&- || exit
export MYSQL_PWD="$(cat /run/secrets/galera_root_password)"
mariadb-upgrade --user=root --check-if-upgrade-is-needed >&2 || echo yes
"""


def upgraded(members: Members, n: int) -> None:
    """Waits until the system tables match the server's release, and the upgrade has left nothing behind."""
    eventually(f"galera-{n}'s own tables fit", lambda: members.state(n, "tables") == "fit")
    eventually(f"galera-{n} is upgraded", lambda: members.inside(n, IS_UPGRADED, check=False) == "yes")
    accounts = "SELECT COUNT(*) FROM mysql.global_priv WHERE User = 'galera_swarm_upgrade'"
    assert members.sql(n, accounts) == ((0,),)


def test_members_move_to_another_release_series_one_at_a_time(members: Members) -> None:
    build_image(NEXT)
    members.bootstrap(1, 2)
    with Ledger(members, (1,)) as ledger:
        # It comes back without data, gets the tables of an older server, and is killed in their upgrade.
        members.stop(2)
        members.wipe(2)
        members.image = NEXT
        members.start(2)
        eventually("its upgrade has begun", lambda: "mariadb-upgrade: phase 3" in members.evidence(2))
        members.kill(2)
        members.start(2)
        members.synced(1, 2)
        upgraded(members, 2)
        assert members.status(2)["wsrep_replicated"] == "0", "the upgrade is nobody else's concern"
    ledger.verify(1, 2)

    # An older server gets no data from the remaining members. Once upgraded, it does.
    members.stop(1)
    members.image = IMAGE
    members.start(1)
    members.parked(1, "this member runs 10.11, and all Primary members run 11.8")
    members.image = NEXT
    members.start(1)
    members.synced(1, 2)
    upgraded(members, 1)

    # A downgrade is refused, and does not disturb the other members.
    members.stop(1)
    members.image = IMAGE
    members.start(1)
    eventually("it waits", lambda: "last used by server version 11.8" in members.evidence(1))
    assert members.is_synced(2, 1)
