"""`up` does to containers and accounts what `preview` has named, and its exit status tells what is left."""

import re
import shutil
from collections.abc import Iterator

import pytest

from galera_swarm.settings import stack_file
from providers.galera.accounts import password_hash
from tests.e2e.single import STACK
from tests.e2e.stack import await_condition
from tests.faults.soak.site import Site

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

ROTATED = password_hash("rotated")


def users(**limits: int) -> list[dict[str, object]]:
    grants = [{"on": "demo.*", "privileges": ["ALL"]}]
    names = ("demo", "limited", "dropped", "bystander")
    return [{"name": name, "grants": grants, "maxConnections": limits.get(name, 20)} for name in names]


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    made = Site(STACK)
    made.stack.config = dict(stack_file.read(made.stack.config_file))
    made.stack.set("database.users", users())
    made.repeat_up(times=1)
    yield made
    shutil.rmtree(made.directory)


def run(site: Site, *words: str, status: int = 0) -> str:
    """Return what a command prints; its errors if it has to fail."""
    done = site.command(*words)
    print(done.stdout + done.stderr)
    assert done.returncode == status
    return done.stderr if status else done.stdout


def sql(site: Site, statements: str) -> str:
    return run(site, "sql", "-e", statements)


def snapshot(site: Site) -> dict[str, str]:
    """Return the running container of each service, and the definition and grants of each account."""
    listing = """docker ps --format '{{.Label "com.docker.swarm.service.name"}} {{.ID}}'"""
    found = dict(line.split() for line in site.servers()[0].run(listing).splitlines())
    cluster, member = site.cluster, site.cluster.members[0]
    for user, host in cluster.ask(member, "SELECT User, Host FROM mysql.user WHERE is_role = 'N'"):
        shown = (f"SHOW {what} `{user}`@`{host}`" for what in ("CREATE USER", "GRANTS FOR"))
        found[f"{user}@{host}"] = "\n".join(
            sorted(row[0] for statement in shown for row in cluster.ask(member, statement))
        )
    return found


def previewed_up(site: Site) -> dict[str, str]:
    """Require that `up` changes exactly what the preview names. Returns the new state of those items."""
    before, preview = snapshot(site), run(site, "preview")
    assert snapshot(site) == before
    output, after = run(site, "up"), snapshot(site)
    assert re.findall("(?m)^  ! .*", output) == re.findall("(?m)^  ! .*", preview)
    entries = " ".join(re.findall(r"(?m)^  [!+~±-] (?:on \S+ )?(.*)", preview))
    changed = {name for name, _ in before.items() ^ after.items()}
    assert changed == {*re.split("[ ,]", entries)} & {*before, *after}
    return {name: after[name] for name in changed}


def test_repairs_are_previewed_and_only_add(site: Site) -> None:
    original, server = snapshot(site), site.servers()[0]
    by_sql = "ALTER USER {0} IDENTIFIED BY 'rotated'; GRANT SELECT ON other.* TO {0};"
    damage = "REVOKE DROP ON demo.* FROM demo; DROP USER dropped; REVOKE RELOAD ON *.* FROM mysql@localhost"
    sql(site, "".join(map(by_sql.format, ("demo", "limited", "bystander"))) + damage)
    server.run("docker service rm cluster-checks")
    await_condition("its container to end", lambda: not server.run("docker ps -qf name=cluster-checks"), 120)
    site.stack.set("database.users", users(limited=50))
    site.stack.set("database.myCnf", "[mysqld]\nmax_allowed_packet=48M\n")

    changed = previewed_up(site)

    assert {*changed} == {"demo@%", "limited@%", "dropped@%", "mysql@localhost", "cluster-checks", "galera-1"}
    for name in ("demo@%", "limited@%"):
        for kept in (ROTATED, "SELECT ON `other`.*", "ALL PRIVILEGES ON `demo`.*"):
            assert kept in changed[name]
    for name in ("dropped@%", "mysql@localhost"):
        assert changed[name] == original[name]


def test_a_member_that_was_rolled_back_returns(site: Site) -> None:
    """Its previous definition names a config that the last `up` has deleted."""
    before, server = snapshot(site), site.servers()[0]
    server.run("docker service rollback --detach galera-1")
    await_condition("the member to stop", lambda: not server.run("docker ps -qf name=galera-1"), 180)
    assert "the service galera-1 differs from its definition" in run(site, "preview")
    run(site, "up")
    assert {name for name, _ in before.items() ^ snapshot(site).items()} == {"galera-1"}
    assert "would change nothing" in run(site, "preview")


def test_up_names_what_it_leaves_alone(site: Site) -> None:
    sql(site, "DROP DATABASE demo")
    site.servers()[0].run("docker service scale cluster-checks=0")
    errors = run(site, "up", status=5)
    assert "database demo is missing" in errors
    assert "docker service scale cluster-checks=1" in errors


def test_only_a_refresh_leads_to_a_reset_and_both_say_so(site: Site) -> None:
    assert "user demo@% was changed by SQL" in run(site, "refresh")
    assert "its password is reset, and its undeclared privileges are revoked" in run(site, "preview")
    run(site, "up")
    after = snapshot(site)
    assert "cluster-checks" in after
    assert not re.search(f"{re.escape(ROTATED)}|`other`", "".join(after.values()))


def test_up_names_a_repository_that_another_cluster_has_taken_over(site: Site) -> None:
    site.stack.set("backup", {"enabled": True, "passwordStored": True})
    run(site, "up")
    run(site, "backup")
    claim = f"--host {site.outputs['database']['clusterName']} --tag owner,turn=9,uuid=other,switch=other"
    login = "--repository-file /run/secrets/backup_repository -p /run/secrets/backup_password"
    restic = f"/opt/restic/restic {login} --cacert /run/secrets/backup_repository_authority --retry-lock 2m"
    site.servers()[0].run(f"docker exec $(docker ps -qf name=backup-1) {restic} backup {claim} /etc/hostname")
    run(site, "backup", status=1)
    assert "the backup repository belongs to another cluster" in run(site, "up", status=5)


def test_refresh_names_what_it_could_not_read(site: Site) -> None:
    sql(site, "ALTER USER root@'%' ACCOUNT LOCK")
    try:
        assert "demo@% could not be read" in run(site, "refresh", status=5)
    finally:
        sql(site, "ALTER USER root@'%' ACCOUNT UNLOCK")
