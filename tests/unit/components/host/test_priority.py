"""The program that gives members priority, with a fake Docker and real processes."""

import subprocess
from pathlib import Path

import pytest

from components.dead_peers import BALANCER_SYSCTLS, MEMBER_SYSCTLS
from components.galera.member_files import PROGRAM
from components.host import priority
from tests.unit.components.host.bash import RECORD, calls, run_functions

SHOW_SYSCTLS = "grep -H . " + " ".join(f"/proc/sys/{key.replace('.', '/')}" for key in MEMBER_SYSCTLS)


def prefer(pid: int, command: str, room: Path, **fakes: str) -> None:
    run_functions(
        room,
        files=[],
        overrides=priority.program().rpartition("\ncase ")[0],
        fakes={"docker": f'if [ "$1" = inspect ]; then echo {pid} {command}; else {RECORD}; fi', **fakes},
        call='set +e; PATH="$room/fake-bin:$PATH" oom_score=987; prefer one',
    )


@pytest.mark.parametrize(
    ("command", "is_preferred"),
    [(PROGRAM, True), ("/opt/galera-swarm/serve", True), ("/opt/galera-swarm-backup.sh", False), ("", False)],
)
def test_only_members_and_load_balancers_are_preferred(
    command: str, is_preferred: bool, tmp_path: Path
) -> None:
    """The score is raised here, because lowering it needs CAP_SYS_RESOURCE.

    This container shares the server's network, whose sysctls must stay.
    """
    family = ["bash", "-c", "( (echo $BASHPID; read -r); :); :"]
    with subprocess.Popen(family, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as container:
        assert container.stdout
        grandchild = int(container.stdout.readline())
        prefer(container.pid, command, tmp_path, nsenter=RECORD)
        for pid in (container.pid, grandchild):
            assert (Path(f"/proc/{pid}/oom_score_adj").read_text() == "987\n") == is_preferred
    assert calls(tmp_path) == [f"docker update --cpu-shares {priority.CPU_SHARES} one"] * is_preferred


@pytest.mark.parametrize(
    ("command", "changed"),
    [
        (PROGRAM, MEMBER_SYSCTLS),
        ("/opt/galera-swarm/serve", BALANCER_SYSCTLS),
        ("/opt/galera-swarm-backup.sh", {}),
    ],
)
def test_a_running_container_gets_the_sysctls_of_its_kind(
    command: str, changed: dict[str, str], tmp_path: Path
) -> None:
    probe = "unshare --net test -w /proc/sys/net/ipv4/tcp_retries2"
    if subprocess.run(["sh", "-c", probe], capture_output=True, check=False).returncode:
        pytest.skip("needs root, for a network namespace")
    words = ["unshare", "--net", "sh", "-c", f"{SHOW_SYSCTLS}; read -r _; {SHOW_SYSCTLS}"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as container:
        assert container.stdout
        before = {container.stdout.readline().strip() for _ in MEMBER_SYSCTLS}
        prefer(container.pid, command, tmp_path)
        after = set(container.communicate("\n")[0].split())
    assert after - before == {f"/proc/sys/{key.replace('.', '/')}:{value}" for key, value in changed.items()}
