"""What sysbench is told, and what is made of its report."""

import contextlib
import os
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from bench.database import sysbench
from bench.database.sysbench import Door, SysbenchError
from sandbox.nodes.base_system import BaseSystems
from sandbox.nodes.errors import HostError
from sandbox.nodes.layout import Layout

REPORT = """
SQL statistics:
    queries performed:
        total:                           1530
    transactions:                        255    (63.47 per sec.)
    queries:                             1530   (380.84 per sec.)
"""
DOOR = Door("192.0.2.7", 6446, "a-word")


@pytest.fixture
def docker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A docker that keeps what it is told, says what `answer` holds and ends as `status` has it."""
    program = tmp_path / "docker"
    program.write_text(
        '#!/bin/sh\ncd "${0%/*}"\necho "$*" >>arguments\ncat >stdin\ncat answer\n'
        "echo complaint >&2\nread status <status\nexit $status\n"
    )
    program.chmod(0o755)
    (tmp_path / "answer").write_text(REPORT)
    (tmp_path / "status").write_text("0\n")
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    return tmp_path


def test_the_rate_is_that_of_transactions(docker: Path) -> None:
    assert sysbench.writing_transactions(DOOR) == 63.47


def test_the_password_is_in_no_argument(docker: Path) -> None:
    sysbench.prepare(DOOR)
    assert "a-word" not in (docker / "arguments").read_text()
    told = (docker / "stdin").read_text().splitlines()
    assert {"mysql-password=a-word", "mysql-host=192.0.2.7", "mysql-port=6446"} <= set(told)


def test_a_client_with_tls_finds_its_certificates(docker: Path) -> None:
    sysbench.connections(replace(DOOR, certificates=Path("/laid")))
    assert "--volume=/laid:/certificates:ro --workdir=/certificates" in (docker / "arguments").read_text()
    assert "mysql-ssl=on" in (docker / "stdin").read_text().splitlines()
    sysbench.reading_transactions(DOOR)
    assert "mysql-ssl=on" not in (docker / "stdin").read_text().splitlines()


@pytest.mark.parametrize(("status", "answer"), [("1", REPORT), ("0", "Threads started!\n")])
def test_a_run_that_did_not_measure_is_no_figure(docker: Path, status: str, answer: str) -> None:
    (docker / "status").write_text(f"{status}\n")
    (docker / "answer").write_text(answer)
    with pytest.raises(SysbenchError, match="sysbench"):
        sysbench.writing_transactions(DOOR)


def test_the_client_is_built_by_the_machines_own_way(docker: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    proxies = {"http_proxy": "http://me:a-word@cache:1"}
    monkeypatch.setattr(sysbench, "checkout_layout", lambda: Layout(docker))
    monkeypatch.setattr(BaseSystems, "ensure", lambda self, release: (f"base-{release.name}:1", proxies))
    sysbench.build()
    told = (docker / "arguments").read_text().split()
    assert {"--build-arg=BASE=base-bookworm:1", "--build-arg=http_proxy"} <= set(told)
    (docker / "status").write_text("1\n")
    with pytest.raises(SysbenchError, match=r"docker said 'complaint'; check the way there"):
        sysbench.build()


def test_a_client_without_a_base_says_what_helps(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sysbench, "checkout_layout", lambda: Layout(tmp_path))
    monkeypatch.setattr(BaseSystems, "ensure", Mock(side_effect=HostError("install mmdebstrap")))
    with pytest.raises(SysbenchError, match="install mmdebstrap"):
        sysbench.build()


def test_the_account_goes_with_its_database_whatever_happens() -> None:
    said: list[str] = []
    with contextlib.suppress(ZeroDivisionError), sysbench.account(said.append, "192.0.2.7", 3306) as door:
        assert any(door.password in statement for statement in said)
        raise ZeroDivisionError
    assert [statement.split()[0] for statement in said] == ["CREATE", "CREATE", "GRANT", "DROP", "DROP"]


#: The clients run as long as `pid` is there, and say why they end.
_DOCKER = """#!/bin/sh
cd "${0%/*}"
case $1 in
run) cat >stdin; [ -e refused ] || echo 4711 >pid; while [ -e pid ]; do sleep 0.02; done; echo "cut off" ;;
inspect) cat pid ;;
rm) rm -f pid ;;
esac
"""


def test_clients_write_as_long_as_the_block_lasts(docker: Path) -> None:
    (docker / "docker").write_text(_DOCKER)
    with sysbench.writing(DOOR) as clients:
        assert clients == 4711
        assert "mysql-password=a-word\n" in (docker / "stdin").read_text()
    assert not (docker / "pid").exists()


@pytest.mark.parametrize("refused", [True, False], ids=["at once", "in the midst"])
def test_clients_that_end_before_their_time_are_an_error(docker: Path, refused: bool) -> None:
    (docker / "docker").write_text(_DOCKER)
    if refused:
        (docker / "refused").touch()
    with pytest.raises(SysbenchError, match="cut off"), sysbench.writing(DOOR):
        (docker / "pid").unlink()
