"""Tests where `status` says that the reader port leads."""

from typing import cast
from unittest.mock import MagicMock

import pytest

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status.balancers import VIEW, ask_balancer

STATISTICS = """# pxname,svname,status,scur
writer,galera-1,UP,0
reader,galera-1,NOLB,0
reader,galera-2,{},0
"""


@pytest.mark.parametrize(
    ("writers", "second", "readers"),
    [("one", "UP", "galera-2"), ("one", "DOWN", "galera-1"), ("all", "DOWN", "none")],
)
def test_the_only_writer_gets_reads_only_without_another_member(writers, second, readers) -> None:
    session = MagicMock(run=lambda *_, **__: MagicMock(exit_status=0, stdout=STATISTICS.format(second)))
    outputs = cast("Outputs", {"database": {"writers": writers}, "loadBalancer": {}})
    now = ask_balancer(session, "db-1", "load-balancer-1", outputs)
    assert (now.writer, now.readers, list(VIEW.warnings([now]))) == ("galera-1", readers, [])
