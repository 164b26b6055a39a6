"""promote.sh extends the lineage before the promotion, and reverts that if the promotion fails."""

import subprocess
from pathlib import Path

import pytest

from galera_swarm.cli.client.members import QUERY, Member, parse_answer
from galera_swarm.cli.operations.galera.evidence import SCRIPTS, parse_evidence
from providers.ssh import Target
from tests.unit.services.galera.shell import FakePeers, Shell
from tests.unit.services.galera.tables import UUID_A

#: A client whose server becomes Primary on `pc.bootstrap`, unless HOLDS_OUT is set.
CLIENT = """
echo "$@" >>"$run_dir/statements"
grep -qxF "password=\\"${TAKES-secret}\\"" "$run_dir/promote.cnf" 2>/dev/null || [[ $* != *promote.cnf* ]] ||
    { echo "ERROR 1045 (28000): Access denied"; exit 1; }
case "$*" in
*pc.bootstrap=true*)
    [[ -z ${HOLDS_OUT-} ]] || { echo "ERROR 1210: not now" && exit 1; }
    [[ -z ${HAS_PLUGIN-} ]] || { echo "ERROR 1210: cannot be changed while the plugin is loaded" && exit 1; }
    touch "$run_dir/bootstrapped" ;;
*wsrep_provider_pc_bootstrap=ON*)
    [[ -n ${HAS_PLUGIN-} ]] || { echo "ERROR 1193: Unknown system variable" && exit 1; }
    touch "$run_dir/bootstrapped" ;;
*wsrep_last_committed\\'*) printf 'wsrep_last_committed\\t41\\n' ;;
*wsrep_cluster_status*)
    [[ -e $run_dir/bootstrapped ]] && is=Primary || is=non-Primary
    printf 'wsrep_cluster_status\\t%s\\n' "$is"
    [[ $* == *LIKE* ]] || printf 'wsrep_last_committed\\t41\\n' ;;
esac
"""


@pytest.fixture
def lonely(tmp_path: Path) -> Shell:
    """Return a running member that has lost its quorum. Its lineage has an earlier bootstrap at 7."""
    peers = FakePeers(tmp_path)
    peers.program("mariadb", CLIENT)
    shell = peers.member("galera-1", "10.0.0.1")
    (tmp_path / "secrets" / "galera_root_password").write_text("secret\n")
    (shell.run_dir / "phase").write_text("joining\n")
    (shell.run_dir / "status").write_text(f"disconnected no {UUID_A}\n")
    (shell.run_dir / "was_primary").write_text("yes\n")
    (shell.keep / "view").write_text(f"{UUID_A} 9 galera-1,galera-2,galera-3\n")
    (shell.keep / "lineage").write_text("7/aa\n")
    return shell


#: Each pause lets ten seconds go by.
FAST = "\npause() { SECONDS=$((SECONDS + 10)); }\n"


def run(shell: Shell, script: str, *, before: str = "", **more: str) -> subprocess.CompletedProcess[str]:
    setting = "readonly wait_seconds=20"
    return subprocess.run(
        ["bash", "-s"],
        input=before + (SCRIPTS / script).read_text().replace(setting, setting + FAST),
        capture_output=True,
        text=True,
        env=shell.environment() | {"member_log": str(shell.run_dir / "log")} | more,
        timeout=120,
        check=False,
    )


def lineage(shell: Shell) -> str:
    file = shell.keep / "lineage"
    return file.read_text() if file.exists() else ""


@pytest.mark.parametrize("release", [{}, {"HAS_PLUGIN": "yes"}], ids=["10.11", "11.8"])
def test_the_lineage_is_extended_and_the_password_is_in_no_argument(
    lonely: Shell, release: dict[str, str]
) -> None:
    done = run(lonely, "promote.sh", **release)
    assert done.returncode == 0, done.stderr
    assert f"promoted by the operator at {UUID_A}:41" in (lonely.run_dir / "log").read_text()
    first, second = lineage(lonely).splitlines()
    assert first.startswith("7/aa,41/")
    assert second == "7/aa"
    assert "secret" not in (lonely.run_dir / "statements").read_text()
    assert not list(lonely.run_dir.glob("promote.[co]*"))


def test_during_a_password_rotation_the_operators_password_is_used(lonely: Shell) -> None:
    denied = run(lonely, "promote.sh", TAKES="it's new")
    assert denied.returncode == 1
    assert "does not answer root: ERROR 1045" in denied.stderr
    assert lineage(lonely) == "7/aa\n"
    done = run(lonely, "promote.sh", before="""root_password='it'"'"'s new'\n""", TAKES="it's new")
    assert done.returncode == 0, done.stderr
    assert "it's new" not in (lonely.run_dir / "statements").read_text()
    assert not list(lonely.run_dir.glob("promote.[co]*"))


@pytest.mark.parametrize("before", ["7/aa\n", "7/aa,9/bb\n7/aa\n", ""], ids=["one", "two lines", "none"])
def test_the_lineage_is_unchanged_if_it_does_not_become_primary(lonely: Shell, before: str) -> None:
    (lonely.keep / "lineage").write_text(before)
    if not before:
        (lonely.keep / "lineage").unlink()
    done = run(lonely, "promote.sh", HOLDS_OUT="yes")
    assert done.returncode == 1
    assert "did not become Primary within 20 s: ERROR 1210: not now" in done.stderr
    assert lineage(lonely) == before


@pytest.mark.parametrize(
    ("phase", "status", "words"),
    [
        ("joining", f"synced yes {UUID_A}", "it is primary, and only"),
        ("parked", "- - -", "it is parked, and only"),
        ("joining", "disconnected no -", "does not tell its position"),
    ],
)
def test_only_a_member_that_lost_its_quorum(lonely: Shell, phase: str, status: str, words: str) -> None:
    (lonely.run_dir / "phase").write_text(f"{phase}\n")
    (lonely.run_dir / "status").write_text(f"{status}\n")
    done = run(lonely, "promote.sh")
    assert done.returncode == 1
    assert words in done.stderr
    assert lineage(lonely) == "7/aa\n"


def test_the_query_reports_the_members_recovery_state(lonely: Shell) -> None:
    member = Member(
        name="galera-1",
        service="galera-1",
        server="db-1",
        target=Target(host="10.140.0.10", host_key=None, private_key="key"),
    )
    seen = parse_evidence(member, parse_answer(run(lonely, str(QUERY)).stdout))
    assert (seen.phase, seen.position, seen.view_seqno) == ("nonprimary", f"{UUID_A}:41", 9)
    assert seen.view == ("galera-1", "galera-2", "galera-3")
    lonely.peers.program("mariadb", "echo 'ERROR 2002 (HY000)' >&2; exit 1")
    assert "does not answer" in parse_evidence(member, parse_answer(run(lonely, str(QUERY)).stdout)).why
