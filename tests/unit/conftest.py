"""Properties are judged by what holds, not by how fast this machine was at that moment.

`make test` searches a few random examples each time, other ones at every run, so that people run it;
with GALERA_SWARM_THOROUGH=1 it searches many.
"""

import os
import socket
from collections.abc import Iterator
from unittest import mock

import pytest
from hypothesis import settings

from tests.memory import keep_temporary_files_in_memory

settings.register_profile("unhurried", deadline=None, max_examples=20)
settings.register_profile("thorough", deadline=None, max_examples=200)
settings.load_profile("thorough" if os.environ.get("GALERA_SWARM_THOROUGH") else "unhurried")

keep_temporary_files_in_memory()
os.environ.pop("GALERA_SWARM_STOCK_IMAGES", None)  # a CI job may have it for the story


@pytest.fixture(scope="session", autouse=True)
def only_loopback() -> Iterator[None]:
    """Fail a test that dials another machine. The fakes' addresses may be somebody's real ones."""
    real_connect = socket.socket.connect

    def connect(self: socket.socket, address: tuple[str, int]) -> None:
        is_tcp = self.family in {socket.AF_INET, socket.AF_INET6} and self.type == socket.SOCK_STREAM
        if is_tcp and not address[0].startswith(("127.", "::1", "localhost")):
            pytest.fail(f"a unit test connects to {address}")
        real_connect(self, address)

    with mock.patch.object(socket.socket, "connect", connect):
        yield
