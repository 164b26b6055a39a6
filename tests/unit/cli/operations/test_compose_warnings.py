"""The warnings before `docker stack deploy`, from files in the form that `docker stack config` prints."""

import os
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
import yaml

from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.shell import compose_warnings
from galera_swarm.cli.operations.shell.compose_warnings import (
    Swarm,
    check_compose_files,
    compose_files,
    warnings,
)

SWARM = Swarm(
    servers=["db-1", "db-2"], names=frozenset({"load-balancer"}), public_ports=frozenset({443}), has_ipvs=True
)
OBJECTS = """
networks: {galera: {name: galera, external: true}, own: {}}
volumes: {site: {}, nfs: {driver_opts: {type: nfs}}, plugin: {driver: rexray}}
"""
VOLUME = "volumes: [{type: volume, source: site, target: /srv}]"
PORT = "ports: [{mode: ingress, target: 80, published: 8088, protocol: tcp}]"
BOUND = "level=warning msg=\"ignoring IP-address (127.0.0.1:8088:80/tcp) service will listen on '0.0.0.0'\""


def warned(service: str, name: str = "app", remarks: str = "", **facts: Any) -> list[str]:
    compose = yaml.load(f"services: {{{name}: {{{service}}}}}{OBJECTS}", yaml.BaseLoader)  # noqa: S506
    return list(warnings(compose, remarks, replace(SWARM, **facts)))


@pytest.mark.parametrize(
    ("service", "more", "expected"),
    [
        ("networks: {galera: null}", {"name": "Load-Balancer"}, ["also called load-balancer"]),
        ("networks: {galera: {aliases: [load-balancer]}}", {}, ["also called load-balancer"]),
        ("networks: {own: null}", {"name": "load-balancer"}, []),
        (PORT, {}, ["add it to host.publicPorts"]),
        (PORT, {"public_ports": None}, []),
        (PORT.replace("8088", "443"), {}, []),
        (PORT.replace("8088", "443").replace("tcp", "udp"), {}, ["Only TCP"]),
        (PORT, {"remarks": BOUND}, ["to 127.0.0.1, so it answers on the private network"]),
        (PORT, {"remarks": BOUND, "public_ports": None}, ["answers on every address"]),
        (PORT, {"has_ipvs": False, "public_ports": None}, ["dnsrr", "published: 8088, mode: host}"]),
        ("deploy: {endpoint_mode: dnsrr}, ports: [{mode: host, target: 80}]", {"has_ipvs": False}, []),
    ],
)
def test_warnings(service: str, more: dict[str, Any], expected: list[str]) -> None:
    found = warned(service, **more)
    assert len(found) == len(expected)
    assert all(part in text for part, text in zip(expected, found, strict=True))


def test_a_service_without_networks_is_on_the_default_network() -> None:
    compose = {"services": {"load-balancer": {}}, "networks": {"default": {"external": "true"}}}
    assert ["also called load-balancer" in text for text in warnings(compose, "", SWARM)] == [True]


@pytest.mark.parametrize(
    ("deploy", "is_split"),
    [
        ("placement: {constraints: [node.hostname == db-1, node.role==manager]}", False),
        ("placement: {constraints: [node.hostname==db-1]}, mode: global", False),
        ("placement: {constraints: [node.hostname==db-2]}", True),
        ("mode: global", True),
    ],
)
def test_services_that_share_a_volume_need_the_same_place(deploy: str, *, is_split: bool) -> None:
    pinned = "placement: {constraints: [node.hostname==db-1]}"
    services = f"php: {{{VOLUME}, deploy: {{{pinned}}}}}, web: {{{VOLUME}, deploy: {{{deploy}}}}}"
    compose = yaml.load(f"services: {{{services}}}{OBJECTS}", yaml.BaseLoader)  # noqa: S506
    found = [text.partition(" are ")[0] for text in warnings(compose, "", SWARM)]
    assert found == ["volume site: the services php, web"] * is_split


@pytest.mark.parametrize(
    ("line", "files"),
    [
        ("stack deploy -c a --compose-file b --compose-file=c,d shop", "a b c d"),
        ("stack up -ca -c=b -qc c --prune shop", "a b c"),
        ("-c context stack deploy --resolve-image changed shop", ""),
    ],
)
def test_the_files_are_those_that_docker_reads(line: str, files: str) -> None:
    assert compose_files(line.split()) == files.split()


@pytest.mark.parametrize(
    ("file", "status", "survey", "expected"),
    [
        ("a.yaml", 0, "public_address=192.0.2.1\npublic_ports='22 80'\nipvs=yes", "closes port 8088"),
        ("a.yaml", 0, "public_address=192.0.2.1\npublic_sources=8088:192.0.2.0/24\nipvs=yes", ""),
        ("a.yaml", 0, "public_address=''\nipvs=yes", ""),
        ("a.yaml", 0, "", "not checked"),
        ("a.yaml", 1, "ipvs=yes", "not checked"),
        ("-", 0, "ipvs=yes", "not checked"),
        ("pipe", 0, "ipvs=yes", "not checked"),
    ],
)
def test_what_cannot_be_checked_is_reported(
    monkeypatch, tmp_path: Path, capsys, file, status, survey, expected
):
    (tmp_path / "docker").write_text(f'#!/bin/sh\n/bin/cat "${{3#*=}}"\nexit {status}\n')
    (tmp_path / "docker").chmod(0o755)
    (tmp_path / "a.yaml").write_text(f"services: {{app: {{{PORT}}}}}")
    os.mkfifo(tmp_path / "pipe")
    monkeypatch.setenv("GALERA_SWARM_STARTED_IN", str(tmp_path))
    monkeypatch.setattr(compose_warnings, "read_declared", lambda _: Declared())
    fake_manager = Mock(**{"run.return_value.stdout": survey})
    words = ["stack", "deploy", "-c", file, "shop"]
    check_compose_files(words, {"PATH": str(tmp_path)}, Mock(), fake_manager, ["db-1"])
    printed = capsys.readouterr().err
    assert expected in printed if expected else not printed


@pytest.mark.parametrize(
    ("service", "is_refused"),
    [
        (VOLUME, True),
        (f"{VOLUME}, deploy: {{mode: global}}", False),
        (f"{VOLUME}, deploy: {{placement: {{constraints: [node.hostname == db-2]}}}}", False),
        (f"{VOLUME}, deploy: {{placement: {{constraints: [node.labels.a!=b]}}}}", True),
        (f"{VOLUME}, deploy: {{placement: {{constraints: [node.role==manager]}}}}", True),
        (VOLUME.replace("site", "nfs"), False),
        (VOLUME.replace("site", "plugin"), False),
        ("volumes: [{type: volume, target: /a}, {type: bind, source: /b, target: /b}]", False),
    ],
)
@pytest.mark.parametrize("survey", ["ipvs=yes", ""], ids=["surveyed", "no answer"])
def test_a_service_that_could_move_to_an_empty_volume_is_refused(
    monkeypatch, tmp_path: Path, service, is_refused, survey
) -> None:
    (tmp_path / "docker").write_text('#!/bin/sh\n/bin/cat "${3#*=}"\n')
    (tmp_path / "docker").chmod(0o755)
    (tmp_path / "a.yaml").write_text(f"services: {{app: {{{service}}}}}{OBJECTS}")
    monkeypatch.setenv("GALERA_SWARM_STARTED_IN", str(tmp_path))
    monkeypatch.setattr(compose_warnings, "read_declared", lambda _: Declared())
    fake_manager = Mock(**{"run.return_value.stdout": survey})
    refusal = pytest.raises(OperationError, match=r"volume site of service app .*galera-swarm.server==db-1")
    with refusal if is_refused else nullcontext():
        check_compose_files(
            ["stack", "deploy", "-c", "a.yaml", "shop"],
            {"PATH": str(tmp_path)},
            Mock(),
            fake_manager,
            ["db-1"],
        )
