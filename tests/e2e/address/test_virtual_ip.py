"""The virtual IP: where it is, when it moves, and what `doctor` reports of a network that cannot carry it."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager

import pymysql
import pytest

from galera_swarm.sandbox.nodes.layout import PRIVATE_NETWORK
from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.address.site import ADDRESS, READER, Site
from tests.e2e.cloud import docker
from tests.e2e.ledger import connect
from tests.e2e.stack import await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(2400)]
_PING = f"ping -c 1 -w 1 {ADDRESS} >/dev/null && echo yes || true"


def problems(site: Site, status: int) -> str:
    found = json.loads(site.run("doctor", "--json", status=status))["findings"]
    return "\n".join(
        f"{finding['problem']}; {finding['fix']}" for finding in found if finding["check"] == "virtual IP"
    )


def test_one_server_holds_the_address_and_a_second_up_changes_nothing(site: Site) -> None:
    assert site.outputs["loadBalancer"]["virtualIp"] == ADDRESS
    (holder,) = site.holders()
    assert f"virtual IP {ADDRESS} is on {holder.hostname}" in site.run("status")
    assert problems(site, 0) == ""
    assert site.stack.changes() == {}


def test_a_query_is_cancelled_through_the_reader_port(site: Site) -> None:
    """As drivers do it: KILL QUERY on a second connection, by an account without privileges."""
    password = site.outputs["databaseUserPasswords"]["demo@%"]
    running = "SELECT 1 FROM information_schema.processlist WHERE id = %s AND info LIKE 'SELECT SLEEP%%'"

    def cancel() -> list[int]:
        errors: list[int] = []

        def query() -> None:
            try:
                first.cursor().execute("SELECT SLEEP(60) FROM demo.seq_1_to_2")
            except pymysql.MySQLError as error:
                errors.append(error.args[0])

        with connect(READER, password, "demo", user="demo", seconds=150) as first:
            thread = threading.Thread(target=query)
            thread.start()
            with connect(READER, password, user="demo", seconds=30) as second:
                cursor, session = second.cursor(), first.thread_id()
                await_condition("the query", lambda: bool(cursor.execute(running, (session,))), timeout=30)
                cursor.execute(f"KILL QUERY {session}")
            thread.join()
        return errors

    assert [cancel() for _ in range(6)] == 6 * [[1317]]


def test_the_address_leaves_a_load_balancer_that_dies(site: Site) -> None:
    (old,) = site.holders()
    scale = f"docker service scale --detach load-balancer-{site.cluster.members.index(old) + 1}=%d"
    with site.writing("balancer"):
        site.cluster.on(old, f"{scale % 0} && {{ pkill -9 -x haproxy || true; }}")
        try:
            await_condition("another holder", lambda: site.holders() not in ([], [old]), timeout=60)
        finally:
            site.cluster.on(old, scale % 1)
        site.cluster.await_recovered()


@contextmanager
def filtered(site: Site, rule: str) -> Iterator[None]:
    """Apply an iptables rule on a server that does not hold the address."""
    # A server that receives no VRRP and outranks the holder would simply take the address over.
    first, other, _ = site.cluster.members
    site.move_address_to(first)
    site.cluster.on(other, f"iptables -I {rule}")
    try:
        yield
    finally:
        site.cluster.on(other, f"iptables -D {rule}")
    await_condition("one holder", lambda: len(site.holders()) == 1, timeout=60)


def test_doctor_names_a_network_that_filters_vrrp(site: Site) -> None:
    with filtered(site, "INPUT -p 112 -j DROP"):
        await_condition("two holders", lambda: len(site.holders()) == 2, timeout=60)
        assert "allow VRRP (IP protocol 112)" in problems(site, 2)


def test_doctor_names_a_network_that_does_not_deliver_the_address(site: Site) -> None:
    with filtered(site, f"OUTPUT -d {ADDRESS} -j DROP"):
        assert f"does not reach the load balancer at {ADDRESS}" in problems(site, 2)


def test_writes_resume_when_its_server_loses_power(site: Site) -> None:
    lost = site.writer()
    site.lose_power()
    assert site.writer() != lost
    assert "running yes" in site.cluster.on(lost, "galera-swarm-virtual-ip status")


@pytest.mark.long
def test_keepalived_is_removed_with_it_and_an_address_in_use_is_refused(site: Site) -> None:
    """Only the resource itself is deleted, so that the certificate and the load balancers stay."""
    (urn,) = (
        resource["urn"]
        for resource in json.loads(site.stack.run("export").stdout)["deployment"]["resources"]
        if resource["type"].endswith(":VirtualIp")
    )
    site.stack.run("destroy", "--yes", "--skip-preview", "--target", urn, "--target-dependents")
    assert site.holders() == []
    assert [site.cluster.on(member, "pidof keepalived || true") for member in site.cluster.members] == [
        "",
        "",
        "",
    ]
    place = [f"--network={PRIVATE_NETWORK}", f"--ip={ADDRESS}", "--entrypoint=sleep"]
    stranger = docker("run", "--detach", *place, LoadBalancer().image, "900")
    try:
        await_condition("its answer", lambda: "yes" in site.cluster.on(site.cluster.members[0], _PING), 90)
        assert f"another host already answers at {ADDRESS}" in site.stack.up(check=False).stdout
        assert site.holders() == []
    finally:
        docker("rm", "--force", stranger)
    site.stack.up()
    assert len(site.holders()) == 1
