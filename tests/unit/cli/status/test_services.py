"""Each service that has a table of its own has a row for each of its servers, whether they answer or not."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NoReturn

import pytest

from galera_swarm.cli.status import live
from galera_swarm.cli.status.live import ask_stack
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.screen import screen
from providers.ssh import Completed, Session, Target, UnreachableError
from tests.printed import piped

HOSTS = {"10.0.0.1": "db-1", "10.0.0.2": "db-2"}


def endpoints(port: float) -> list[dict[str, Any]]:
    return [{"server": host, "host": address, "port": port} for address, host in HOSTS.items()]


SERVICES: dict[str, Any] = {
    "loadBalancer": {"writer": endpoints(6446.0), "reader": endpoints(6447.0), "stats": endpoints(8404.0)},
    "etcd": {
        "members": [{"name": f"etcd-{n}", "server": host} for n, host in enumerate(HOSTS.values(), 1)],
        "endpoints": [f"https://{address}:2379" for address in HOSTS],
    },
    "aerospike": {
        "nodes": [{"node": f"as-{n}", "server": host} for n, host in enumerate(HOSTS.values(), 1)],
        "endpoints": [{"node": f"as-{n}", "host": "10.0.0.9", "port": 3000.0} for n in (1, 2)],
    },
    "wordpress": {"url": None, "endpoints": endpoints(8080.0)},
    "consul": {"servers": ["db-1"], "endpoints": endpoints(8501.0), "httpPort": 8500.0},
}
ACCESS = {
    "keyFile": __file__,
    "hosts": [{"hostname": host, "address": address, "hostKey": "k k"} for address, host in HOSTS.items()],
}


class NothingRuns(Session):
    """A server that answers, on which no command finds anything."""

    def __init__(self, name: str) -> None:
        self.name = name

    def run(self, command: str, **_how: Any) -> Completed:
        return Completed(exit_status=3, stdout="", stderr="")

    def open_channel(self, host: str, port: int) -> NoReturn:
        raise UnreachableError(host)


@pytest.fixture
def lines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return the screen, where the first server answers and the second does not."""

    @contextmanager
    def connect(target: Target, *, deadline_seconds: float) -> Iterator[Session]:
        if HOSTS[target.host] == "db-2":
            raise UnreachableError(target.host)
        yield NothingRuns(target.host)

    monkeypatch.setattr(live, "connect", connect)
    (tmp_path / "key").write_text("private")
    outputs = {"access": ACCESS, **SERVICES}
    return piped(*screen(Report(stack="dev", outputs=outputs, now=ask_stack(outputs))))


def test_every_table_is_there_in_its_order(lines: list[str]) -> None:
    heads = [line.partition(" STATE")[0].partition(" SERVER")[0].partition(" ROLE")[0] for line in lines]
    tables = ["LOAD BALANCER", "ETCD", "AEROSPIKE", "WORDPRESS", "CONSUL"]
    assert [head for head in heads if head in tables] == tables


@pytest.mark.parametrize(
    "row",
    [
        "db-2 unreachable - - - 10.0.0.2:6446 10.0.0.2:6447 10.0.0.2:8404",
        "etcd-2 db-2 unreachable - - - - https://10.0.0.2:2379",
        "as-2 db-2 unreachable - - - - - 10.0.0.9:3000",
        "db-2 unreachable http://10.0.0.2:8080",
        "db-2 client unreachable - - https://10.0.0.2:8501",
        "db-1 not running - - - 10.0.0.1:6446 10.0.0.1:6447 10.0.0.1:8404",
    ],
)
def test_a_silent_server_has_a_row_in_each(row: str, lines: list[str]) -> None:
    assert row in lines
