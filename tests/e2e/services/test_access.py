"""Who reaches what on a server: its ports against the manual, public ports, and the services' guards."""

import urllib.error
import urllib.request
from collections.abc import Iterator
from ipaddress import ip_network
from typing import Any

import pytest

from components.host import DiskPlan
from components.monitoring.config import AUTHORITY
from components.preflight.facts import facts_script
from galera_swarm.sandbox.nodes.networks import PLANS
from providers.server_checks import Facts
from tests.e2e.cloud import node_container, on_node
from tests.e2e.figures import Figures
from tests.e2e.full_stack import full_stack
from tests.e2e.galera_service.members import docker
from tests.e2e.ledger import ask, endpoints_of
from tests.e2e.neighbour import listening_ports, only_published_ports_answer
from tests.e2e.stack import Stack, await_condition
from tests.manual_ports import documented_ports

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

SERVER = "access-1"
NEIGHBOUR = [f"{ip_network(plan.subnet)[-2]}/32" for plan in PLANS]
KEYS = {
    "servers": {"count": 1, "hostnamePrefix": "access", "securityGroup": True},
    "host": {
        "publicPorts": [{"port": 6447, "sources": NEIGHBOUR}, {"port": 6446, "sources": ["192.0.2.0/24"]}]
    },
    "loadBalancer": {"enabled": True, "public": ["writer"]},
    **{name: {"enabled": True} for name in ("backup", "monitoring")},
    **{name: {"enabled": False} for name in ("etcd", "consul", "aerospike")},
}
#: The rows of the manual for what this stack does not run.
ABSENT = ("etcd", "Consul", "Aerospike", "Grafana", "during")


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    with full_stack("access", tmp_path_factory.mktemp("access"), keys=KEYS) as made:
        made.up(timeout=1200)
        assert made.outputs()["heldPorts"] == [6446, 6447]
        made.up(timeout=600)  # plain Pulumi opens public SQL ports in a second run
        yield made


@pytest.fixture(scope="module")
def outputs(stack: Stack) -> dict[str, Any]:
    return stack.outputs()


@pytest.mark.usefixtures("stack")
def test_the_listening_ports_are_those_of_the_manual() -> None:
    on_server, in_containers = listening_ports(SERVER)
    assert on_server == documented_ports("On the servers", without=ABSENT)
    assert in_containers - on_server == documented_ports("Inside containers", without=ABSENT) - on_server


def test_a_public_port_answers_only_its_sources(outputs: dict[str, Any]) -> None:
    assert "load-balancer" in only_published_ports_answer(outputs, public=[6447])


@pytest.mark.parametrize("path", ["install.php", "install.php/", "install.php/a?step=1", "setup-config.php/"])
def test_the_installer_is_closed(outputs: dict[str, Any], path: str) -> None:
    plainly = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with pytest.raises(urllib.error.HTTPError, match="403"):
        plainly.open(f"http://{outputs['servers'][0]['privateIp']}:8080/wp-admin/{path}", timeout=60)


def test_the_members_metrics_need_the_password(outputs: dict[str, Any]) -> None:
    figures = Figures.of_stack(outputs)
    await_condition("a scrape", lambda: figures.of("mysql_up") == {"galera-1": 1}, timeout=120, every=2)
    fetch = "promtool query instant --http.config.file=/dev/stdin https://monitoring-members:9104 up"
    trust = f"echo 'tls_config: {{ca_file: {AUTHORITY}}}'"
    assert "401" in on_node(
        SERVER, f"{trust} | docker exec -i $(docker ps -qf 'name=^monitoring[.]') {fetch} 2>&1 || :"
    )


@pytest.mark.usefixtures("stack")
def test_doctor_learns_who_shares_the_ids_of_a_container() -> None:
    script = facts_script(DiskPlan(filesystem="none"), ())
    as_nobody = "setpriv --reuid=65534 --regid=65534 --clear-groups sleep 100 >/dev/null 2>&1 &"
    facts = Facts.parse(docker("exec", "-i", node_container(SERVER), "bash", stdin=f"{as_nobody}\n{script}"))
    in_containers = {line.split()[0] for line in facts.all("container-user")}
    assert "999:999" in in_containers
    on_host = [*facts.all("host-process"), *facts.all("host-account")]
    assert [line for line in on_host if line.split()[0] in in_containers] == ["65534:65534 sleep"]


def test_a_site_has_limited_privileges_unless_others_are_set(stack: Stack, outputs: dict[str, Any]) -> None:
    risky = "SELECT Create_view_priv, Trigger_priv, Event_priv FROM mysql.db WHERE User = 'wordpress'"
    member, password = endpoints_of(outputs)[0], outputs["databaseRootPassword"]
    assert ask(member, password, risky) == [("N", "N", "N")]
    stack.set("wordpress.privileges", ["ALL"])
    stack.up()
    assert ask(member, password, risky) == [("Y", "Y", "Y")]
    stack.set(
        "wordpress", {key: value for key, value in stack.config["wordpress"].items() if key != "privileges"}
    )
    stack.up()
    assert ask(member, password, risky) == [("N", "N", "N")]
