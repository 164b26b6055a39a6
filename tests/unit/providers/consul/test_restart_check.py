"""The restart check of Consul servers."""

from typing import Any

import pytest

from providers.consul import ConsulError, ServerRestartCheckProvider
from tests.unit.providers.certificates import shown
from tests.unit.providers.consul.fake_consul import MANAGEMENT, FakeSites, ssh
from tests.unit.providers.galera.fake_server import FakeClock

SERVERS = ["db-1", "db-2", "db-3"]


def change(name: str, *, ended: bool = False) -> dict[str, Any]:
    props: dict[str, Any] = {"ssh": ssh(name), "member": name, "servers": SERVERS, "http_port": 8500.0}
    props |= {"token": MANAGEMENT, "certificate": shown(ended=ended)}
    old, new = {**props, "triggers": ["old"]}, {**props, "triggers": ["new"]}
    return dict(ServerRestartCheckProvider().update(name, old, new).outs or {})


def test_a_server_is_not_restarted_while_another_is_down(sites: FakeSites, clock: FakeClock) -> None:
    assert change("db-1")["triggers"] == ["new"]
    sites.consul.unhealthy = {"db-3"}
    with pytest.raises(ConsulError, match="db-1 is not restarted for this change: db-3 is already down"):
        change("db-1")
    assert change("db-3")["triggers"] == ["new"], "the one that is away is to be repaired"


def test_a_server_that_autopilot_has_dropped_counts_as_down(sites: FakeSites, clock: FakeClock) -> None:
    sites.consul.peers = ["db-1", "db-2"]
    with pytest.raises(ConsulError, match="db-3 is already down"):
        change("db-1")


def test_without_a_leader_or_an_acl_system_a_repair_goes_on(sites: FakeSites, clock: FakeClock) -> None:
    sites.consul.unhealthy = {"db-3"}
    sites.consul.management = None
    assert change("db-1")["triggers"] == ["new"]
    sites.consul.management, sites.consul.leader = MANAGEMENT, None
    assert change("db-1")["triggers"] == ["new"]


def test_a_certificate_that_is_invalid_by_the_servers_clock_is_refused(sites: FakeSites) -> None:
    with pytest.raises(ConsulError, match=r"the certificate of db-1 is valid from .*: correct the clock"):
        change("db-1", ended=True)
