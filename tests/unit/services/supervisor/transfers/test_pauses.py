"""The pauses of the image's SST script under our wrapper."""

import subprocess
from importlib.resources import files
from pathlib import Path

import pytest

from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms


@pytest.mark.parametrize(
    ("wanted", "slept"),
    [("10", "1"), ("0.2 " * 7, "0.02 " * 5 + "0.2 0.2"), ("0.1 0.5 1", "0.1 0.5 1")],
    ids=["between two streams", "for the listener, which keeps its 30 s", "others"],
)
def test_only_needless_pauses_are_shortened(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, wanted: str, slept: str
) -> None:
    programs = FakePrograms(tmp_path, monkeypatch)
    programs.add("sleep", 'echo "$1"')
    programs.add("wsrep_sst_mariabackup", f"set -ue; for seconds in {wanted}; do sleep $seconds; done")
    wrapper = str(files("galera_swarm.services") / "galera/wsrep_sst_galera_swarm")
    assert subprocess.check_output([wrapper, "--role", "joiner"], text=True).split() == slept.split()
