"""Tests what init scripts that were written for the official image may call."""

import subprocess
from pathlib import Path

import pytest

from galera_swarm import services
from tests.unit.services.image import system_programs

STOCK = Path(services.__path__[0], "galera/stock.sh")


@pytest.mark.parametrize("client", ["mariadb", "mysql"])
@pytest.mark.parametrize("call", ["docker_process_sql", '"${mysql[@]}"', "mysql --database=shop"])
def test_sql_reaches_whichever_client_the_image_has(tmp_path: Path, client: str, call: str) -> None:
    """The official images of MariaDB 11 have no `mysql`."""
    (tmp_path / client).write_text('#!/bin/sh\necho "$* $(cat)"\n')
    (tmp_path / client).chmod(0o755)
    done = subprocess.run(
        ["bash", "-c", f". {STOCK}; {call} <<<'DO 1'"],
        input="password\n",
        env={"PATH": f"{tmp_path}:{system_programs()}", "MYSQL_DATABASE": "shop"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stdout == "--database=shop DO 1\n", done.stderr
