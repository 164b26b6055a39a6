"""The pauses of the image's SST script under our wrapper."""

import subprocess
from importlib.resources import files
from pathlib import Path

import pytest

from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms

WRAPPER = str(files("galera_swarm.services") / "galera/wsrep_sst_galera_swarm")


@pytest.mark.parametrize(
    ("role", "credential", "wanted", "slept"),
    [
        ("donor", "", "10", "1"),
        ("donor", "t:word", "10", "0"),
        ("joiner", "", "0.2 " * 7, "0.02 " * 5 + "0.2 0.2"),
        ("joiner", "", "0.1 0.5 1", "0.1 0.5 1"),
    ],
    ids=["between two streams", "with TLS", "for the listener, which keeps its 30 s", "others"],
)
def test_only_needless_pauses_are_shortened(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, role: str, credential: str, wanted: str, slept: str
) -> None:
    programs = FakePrograms(tmp_path, monkeypatch)
    programs.add("sleep", 'echo "$1"')
    programs.add("wsrep_sst_mariabackup", f"set -ue; for seconds in {wanted}; do sleep $seconds; done")
    monkeypatch.setenv("GALERA_TLS_MEMBERS", "optional")
    monkeypatch.setenv("WSREP_SST_OPT_REMOTE_AUTH", credential)
    assert subprocess.check_output([WRAPPER, "--role", role], input="", text=True).split() == slept.split()
