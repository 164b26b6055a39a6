"""Checks of Consul: what it refuses, under which key, what it offers instead."""

from typing import Any

import pytest

from tests.unit.settings.config import Refused, each_refused, sound, spoil

ON = {"consul.enabled": True}

REFUSED: Refused = [
    ("even servers", {"consul.servers": 4}, "consul.servers", "3 or 5"),
    ("more servers than there are", {**ON, "consul.servers": 5}, "consul.servers", "servers.count is 3"),
    ("one server", {**ON, "servers.count": 1}, "consul.servers", "servers.count is 1"),
    ("image", {**ON, "consul.image": "Consul 1"}, "consul.image", "image reference"),
    ("datacenter", {"consul.datacenter": "Toronto 1"}, "consul.datacenter", "letters a-z"),
    ("domain", {"consul.domain": "-"}, "consul.domain", "in lower case"),
    ("the servers' domain", {**ON, "consul.domain": "example.com"}, "consul.domain", "hide the servers'"),
    ("recursor by name", {"consul.recursors": ["dns.example.com"]}, "consul.recursors[0]", "IP address"),
    ("resolver elsewhere", {"consul.ports": {"dns": 8600}}, "consul.ports.dns", "consul.resolver to false"),
    ("port of SQL", {**ON, "consul.ports": {"https": 3306}}, "consul.ports.https", "database.port"),
    ("port of the swarm", {**ON, "consul.ports": {"rpc": 2377}}, "consul.ports.rpc", "the swarm's managers"),
    ("one port twice", {**ON, "consul.ports": {"gossip": 8300}}, "consul.ports.gossip", "consul.ports.rpc"),
    ("port of the API", {"consul.ports": {"http": 80}}, "consul.ports.http", "from 1024 to 65535"),
]


test_a_mistake_is_refused_under_its_key_with_what_is_allowed = each_refused(REFUSED)


ACCEPTED: list[tuple[str, dict[str, Any]]] = [
    ("on", ON),
    ("off on one server", {"servers.count": 1}),
    ("five of seven", {**ON, "consul.servers": 5, "servers.count": 7}),
    ("DNS elsewhere", {**ON, "consul.resolver": False, "consul.ports": {"dns": 8600}}),
    ("a domain of two labels", {**ON, "consul.domain": "sd.internal", "consul.recursors": ["10.0.80.11"]}),
]


@pytest.mark.parametrize("changes", [case[1] for case in ACCEPTED], ids=[case[0] for case in ACCEPTED])
def test_what_works_is_accepted_without_warnings(changes: dict[str, Any]) -> None:
    assert sound(spoil(changes)).warnings == ()


def test_ubuntu_needs_no_recursors() -> None:
    assert sound(spoil({**ON, "servers.os": "UBUNTU_24_64"})).warnings == ()
