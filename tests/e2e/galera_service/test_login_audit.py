"""The agents and the exporter on a member whose `init_connect` calls a procedure, as login audits do."""

import base64
import http.client
from contextlib import closing, suppress

import pytest

from components.monitoring import config
from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT
from galera_swarm.services.replication.replication_agent.server import Login
from tests import https
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import Members, address_of, eventually
from tests.e2e.galera_service.watching import PASSWORD, SECTION, Watching

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def audited(lasting: Members) -> Members:
    lasting.bootstrap(1)
    lasting.sql(1, "CREATE DATABASE audit")
    lasting.sql(1, "CREATE PROCEDURE audit.log_in() DO 0")
    lasting.sql(1, "SET GLOBAL init_connect = 'CALL audit.log_in()'")
    return lasting


def metrics(members: Members) -> list[str]:
    """Return the metrics as Prometheus would scrape them; none while the exporter starts."""
    host = address_of(f"{members.prefix}-members", members.prefix)
    login = {"Authorization": "Basic " + base64.b64encode(f"{config.PAGE_USER}:{PASSWORD}".encode()).decode()}
    exporter = http.client.HTTPSConnection(host, config.MEMBERS_PORT, timeout=60, context=https.trusting())
    with suppress(OSError), closing(exporter):
        exporter.request("GET", f"/probe?target={members.address(1)}:{EXTRA_PORT}", headers=login)
        return exporter.getresponse().read().decode().splitlines()
    return []


def test_the_exporter_needs_the_grant_that_the_manual_names(audited: Members) -> None:
    build_image(SECTION.member_image)
    with closing(Watching(audited, audited.scratch)) as watching:
        watching.let_in(1)
        watching.start_exporter()
        eventually("a refused exporter", lambda: "mysql_up 0" in metrics(audited))
        audited.sql(1, "GRANT EXECUTE ON PROCEDURE audit.log_in TO swarm_monitoring")
        eventually("the member's metrics", lambda: "mysql_global_status_wsrep_ready 1" in metrics(audited))


def test_root_stands_in_when_the_audit_refuses_the_agents_account(audited: Members) -> None:
    login = Login(hosts=[audited.address(1)], user=AGENT_USER, password=audited.password)
    with login.connect(60) as session:
        assert session.value("SELECT CURRENT_USER()") == f"{AGENT_USER}@%"
    audited.sql(1, f"REVOKE ALL ON *.* FROM {AGENT_USER}")
    with login.connect(60) as session:
        assert session.value("SELECT CURRENT_USER()") == "root@%"
