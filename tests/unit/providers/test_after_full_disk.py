"""Tests what Docker 20.10 was seen to report after its disk had been full."""

import json
import subprocess
from unittest.mock import Mock

import pytest

from providers.containers import list_containers, still_running
from providers.swarm.docker_view import docker_swarm


@pytest.mark.parametrize(
    ("listing", "outcome"), [("echo running exited unknown", (0, "running\nunknown\n")), ("false", (1, ""))]
)
def test_only_a_container_known_to_have_exited_is_left_out(listing: str, outcome: tuple[int, str]) -> None:
    fake = f"docker() {{ case $* in ps*) {listing};; *exited) echo false;; *running) echo true;; esac; }}"
    command = f"{fake}; {still_running(list_containers('galera-1'))}"
    done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == outcome


@pytest.mark.parametrize(("error", "state"), [("", "active"), ("manager stopped", "error")])
def test_a_node_that_has_recovered_is_active(error: str, state: str) -> None:
    fake_session = Mock()
    fake_session.run.return_value.stdout = json.dumps(
        {"NodeID": "a", "LocalNodeState": "error", "Error": error}
    )
    assert docker_swarm(fake_session).state == state
