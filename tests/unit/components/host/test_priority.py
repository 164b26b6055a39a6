"""The program that gives members priority, with a fake Docker and real processes."""

import subprocess
from pathlib import Path

import pytest

from components.galera.member_files import PROGRAM
from components.host import priority
from tests.unit.components.host.bash import RECORD, calls, run_functions


@pytest.mark.parametrize(
    ("command", "is_preferred"),
    [(PROGRAM, True), ("/opt/galera-swarm/serve", True), ("/opt/galera-swarm-backup.sh", False), ("", False)],
)
def test_only_members_and_load_balancers_are_preferred(
    command: str, is_preferred: bool, tmp_path: Path
) -> None:
    """The score is raised here, because lowering it needs CAP_SYS_RESOURCE."""
    family = ["bash", "-c", "( (echo $BASHPID; read -r); :); :"]
    with subprocess.Popen(family, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as container:
        assert container.stdout
        grandchild = int(container.stdout.readline())
        run_functions(
            tmp_path,
            files=[],
            overrides=priority.program().rpartition("\ncase ")[0],
            fakes={
                "docker": f'if [ "$1" = inspect ]; then echo {container.pid} {command}; else {RECORD}; fi'
            },
            call='set +e; PATH="$room/fake-bin:$PATH" oom_score=987; prefer one',
        )
        for pid in (container.pid, grandchild):
            assert (Path(f"/proc/{pid}/oom_score_adj").read_text() == "987\n") == is_preferred
    assert calls(tmp_path) == [f"docker update --cpu-shares {priority.CPU_SHARES} one"] * is_preferred
