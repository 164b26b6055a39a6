"""The monitoring's ports: a foreign owner is named, and the swarm's own containers do not count."""

from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from providers.monitoring import MonitoringError, TriedPortsProvider
from providers.monitoring import tried_ports as module
from tests.unit.providers.plain_shell import run_here

PORTS = {"monitoring.port": 9090.0, "monitoring.alerts.port": 9093.0}
PROPS = {"ssh": {}, "server": "db-3", "ports": PORTS}
PROXY = 'users:(("docker-proxy",pid=71,fd=4))'


class FakeServer:
    """Fakes `ss` and `docker`, which list the listeners and containers of a port."""

    name = "db-3"

    def __init__(self, programs: Path, listening: dict[int, str], containers: dict[int, str]) -> None:
        self._programs = programs
        for program, lines, asked in (
            ("ss", {port: f"LISTEN 0 5 *:{port} *:* {who}" for port, who in listening.items()}, "sport = :"),
            ("docker", {port: f"has {port} {who}" for port, who in containers.items()}, "publish="),
        ):
            cases = "\n".join(f"*'{asked}{port}'*) echo '{line}' ;;" for port, line in lines.items())
            (programs / program).write_text(f'#!/bin/sh\ncase "$*" in\n{cases}\n*) : ;;\nesac\n')
            (programs / program).chmod(0o755)

    def must(self, command: str, *, timeout_seconds: float, **_: Any) -> str:
        done = run_here(self._programs, command, stdin=None, timeout_seconds=timeout_seconds)
        assert done.ok, done.stderr
        return done.stdout


@pytest.mark.parametrize(
    ("listening", "containers", "words"),
    [
        ({}, {}, None),
        ({22: 'users:(("sshd",pid=1,fd=3))'}, {}, None),
        (
            {9090: 'users:(("cockpit-ws",pid=812,fd=3))'},
            {},
            r"^monitoring.port: 9090 on db-3 is the port of cockpit-ws \(process 812\); no member was",
        ),
        ({9093: ""}, {}, "^monitoring.alerts.port: 9093 on db-3 is the port of another program; "),
        ({9093: PROXY}, {9093: "shop_web"}, "the port of the container shop_web; "),
        ({9090: PROXY, 9093: PROXY}, {9090: "monitoring.1.x monitoring", 9093: "old.1.y old"}, None),
        ({9090: "", 9093: ""}, {}, "monitoring.port: 9090 .*; monitoring.alerts.port: 9093 "),
    ],
)
def test_who_has_a_port(
    listening: dict[int, str],
    containers: dict[int, str],
    words: str | None,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    server = FakeServer(tmp_path, listening, containers)
    monkeypatch.setattr(module, "connect", lambda *_, **__: nullcontext(server))
    monkeypatch.setattr(module.Target, "from_inputs", lambda _: None)
    provider = TriedPortsProvider()
    for act in (lambda: provider.create(PROPS), lambda: provider.update("tried", PROPS, PROPS)):
        with pytest.raises(MonitoringError, match=words) if words else nullcontext():
            act()


@pytest.mark.parametrize(
    ("changes", "is_due"),
    [({}, False), ({"ssh": {"host": "10.0.0.9"}}, False), ({"server": "db-1"}, True), ({"ports": {}}, True)],
)
def test_only_another_server_or_other_ports_are_checked_again(changes: dict[str, Any], is_due: bool) -> None:
    assert TriedPortsProvider().diff("tried", PROPS, {**PROPS, **changes}).changes is is_due
