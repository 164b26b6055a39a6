"""A service is waited for if it has a readiness check, under either spelling of the argument."""

from pathlib import Path

import pytest

from components.public import ReadinessCheck, SwarmService, SwarmServiceArgs, deploy
from tests.unit.components.fake_engine import run
from tests.unit.components.stacks import RUNNING, Stacks


@pytest.mark.parametrize("keyword", ["readiness", None])
def test_a_service_with_a_readiness_check_is_waited_for(tmp_path: Path, keyword: str | None) -> None:
    settings = Stacks(tmp_path).settings()

    def program() -> None:
        infra = deploy(settings)
        check = {keyword: ReadinessCheck(managers=infra.managers)} if keyword else {}
        args = SwarmServiceArgs(service_name="hello", image="a", network_id="b", **check)
        SwarmService("hello", args, infra.on_swarm)

    checked = [resource.plain["service"] for resource in run(program).of_type(RUNNING)]
    assert ("hello" in checked) is bool(keyword)
