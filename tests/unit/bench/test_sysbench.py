"""The arguments for sysbench, and the parsing of its report."""

import contextlib
import os
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from bench.database import sysbench
from bench.database.sysbench import Access, SysbenchError
from galera_swarm.sandbox.nodes.base_system import BaseSystems
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.layout import Layout

REPORT = """
SQL statistics:
    queries performed:
        total:                           1530
    transactions:                        255    (63.47 per sec.)
    queries:                             1530   (380.84 per sec.)
"""
ACCESS = Access("192.0.2.7", 6446, "a-word")


@pytest.fixture
def docker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a fake docker that records its input, prints the file `answer` and exits with `status`."""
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
    assert sysbench.writing_transactions(ACCESS) == 63.47


def test_the_password_is_in_no_argument(docker: Path) -> None:
    sysbench.prepare(ACCESS)
    assert "a-word" not in (docker / "arguments").read_text()
    recorded = (docker / "stdin").read_text().splitlines()
    assert {"mysql-password=a-word", "mysql-host=192.0.2.7", "mysql-port=6446"} <= set(recorded)


def test_a_client_with_tls_finds_its_certificates(docker: Path) -> None:
    sysbench.connections(replace(ACCESS, certificates=Path("/laid")))
    assert "--volume=/laid:/certificates:ro --workdir=/certificates" in (docker / "arguments").read_text()
    assert "mysql-ssl=on" in (docker / "stdin").read_text().splitlines()
    sysbench.reading_transactions(ACCESS)
    assert "mysql-ssl=on" not in (docker / "stdin").read_text().splitlines()


@pytest.mark.parametrize(("status", "answer"), [("1", REPORT), ("0", "Threads started!\n")])
def test_a_run_that_did_not_measure_is_no_figure(docker: Path, status: str, answer: str) -> None:
    (docker / "status").write_text(f"{status}\n")
    (docker / "answer").write_text(answer)
    with pytest.raises(SysbenchError, match="sysbench"):
        sysbench.writing_transactions(ACCESS)


def test_the_client_is_built_with_the_machines_own_sources(
    docker: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    proxies = {"http_proxy": "http://me:a-word@cache:1"}
    monkeypatch.setattr(sysbench, "checkout_layout", lambda: Layout(docker))
    monkeypatch.setattr(BaseSystems, "ensure", lambda self, release: (f"base-{release.name}:1", proxies))
    sysbench.build()
    recorded = (docker / "arguments").read_text().split()
    assert {"--build-arg=BASE=base-bookworm:1", "--build-arg=http_proxy"} <= set(recorded)
    (docker / "status").write_text("1\n")
    with pytest.raises(SysbenchError, match=r"docker printed 'complaint'; check the way there"):
        sysbench.build()


def test_a_missing_base_image_is_reported_with_a_remedy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sysbench, "checkout_layout", lambda: Layout(tmp_path))
    monkeypatch.setattr(BaseSystems, "ensure", Mock(side_effect=HostError("install mmdebstrap")))
    with pytest.raises(SysbenchError, match="install mmdebstrap"):
        sysbench.build()


def test_the_account_goes_with_its_database_whatever_happens() -> None:
    statements: list[str] = []
    with (
        contextlib.suppress(ZeroDivisionError),
        sysbench.account(statements.append, "192.0.2.7", 3306) as access,
    ):
        assert any(access.password in statement for statement in statements)
        raise ZeroDivisionError
    assert [statement.split()[0] for statement in statements] == ["CREATE", "CREATE", "GRANT", "DROP", "DROP"]


#: The fake clients run while the file `pid` exists, and print why they end.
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
    with sysbench.running(ACCESS) as clients:
        assert clients == 4711
        assert "mysql-password=a-word\n" in (docker / "stdin").read_text()
    assert not (docker / "pid").exists()


@pytest.mark.parametrize("refused", [True, False], ids=["at once", "in the midst"])
def test_clients_that_end_before_their_time_are_an_error(docker: Path, refused: bool) -> None:
    (docker / "docker").write_text(_DOCKER)
    if refused:
        (docker / "refused").touch()
    with pytest.raises(SysbenchError, match="cut off"), sysbench.running(ACCESS):
        (docker / "pid").unlink()
