"""Requests to a member of release 0.7.0, which run on that release's own scripts."""

import subprocess
from pathlib import Path

import pytest

from galera_swarm.cli.client.consistency import findings_in
from galera_swarm.cli.client.members import query
from galera_swarm.cli.operations.galera.evidence import parse_evidence
from galera_swarm.workstation.checkout import ROOT
from providers.members.requests import Reply, ask
from tests.member_scripts import program_dir
from tests.unit.cli.operations.fake_galera import ALL, MEMBER, UUID
from tests.unit.providers.members.fake_container import FakeContainer

#: A client whose server becomes Primary on `pc.bootstrap`, unless HOLDS_OUT is set.
CLIENT = """
echo "$@" >>"$run_dir/statements"
grep -qxF "password=\\"${TAKES-root-secret}\\"" "$run_dir/promote.cnf" 2>/dev/null ||
    [[ $* != *promote.cnf* ]] || { echo "ERROR 1045 (28000): Access denied"; exit 1; }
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


@pytest.fixture(scope="module")
def release(tmp_path_factory: pytest.TempPathFactory) -> Path:
    into = tmp_path_factory.mktemp("release")
    archive = subprocess.check_output(["git", "archive", "10775433:services/galera"], cwd=ROOT)
    subprocess.run(["tar", "-xC", into], input=archive, check=True)
    return program_dir(into)


@pytest.fixture
def parked(tmp_path: Path, release: Path) -> FakeContainer:
    member = FakeContainer(tmp_path, release)
    member.environment |= {
        **{"GALERA_MEMBER": "galera-1", "program_dir": str(release), "member_log": str(member.log)},
        **{
            "data_dir": str(member.keep.parent),
            "run_dir": str(member.run_dir),
            "secrets_dir": str(member.secrets),
        },
    }
    (member.run_dir / "epoch").write_text("aa\n")
    (member.run_dir / "phase").write_text("parked\n")
    on_pause(member, ":")
    return member


@pytest.fixture
def lonely(parked: FakeContainer) -> FakeContainer:
    """Return a running member that has lost its quorum. Its lineage has an earlier bootstrap at 7."""
    parked.fake("mariadb", CLIENT)
    (parked.run_dir / "phase").write_text("joining\n")
    (parked.run_dir / "status").write_text(f"disconnected no {UUID}\n")
    (parked.run_dir / "was_primary").write_text("yes\n")
    (parked.keep / "view").write_text(f"{UUID} 9 {','.join(ALL)}\n")
    (parked.keep / "lineage").write_text("7/aa\n")
    return parked


def on_pause(member: FakeContainer, commands: str) -> None:
    """Each pause of a script lets ten seconds go by, and runs the commands."""
    member.edits["readonly wait_"] = f"pause() {{ SECONDS=$((SECONDS + 10)); {commands}; }}\nreadonly wait_"


def request(member: FakeContainer, name: str, /, **arguments: object) -> Reply:
    return ask(member, "galera-1", name, seconds=60, **arguments)


def promote(member: FakeContainer, root_password: str = "", **environment: str) -> str:
    """Return the failure."""
    member.environment |= environment
    return request(member, "promote", root_password=root_password).failure


def lineage(member: FakeContainer) -> str:
    file = member.keep / "lineage"
    return file.read_text() if file.exists() else ""


@pytest.mark.parametrize("server", [{}, {"HAS_PLUGIN": "yes"}], ids=["10.11", "11.8"])
def test_the_lineage_is_extended_and_the_password_is_in_no_argument(
    lonely: FakeContainer, server: dict[str, str]
) -> None:
    assert promote(lonely, **server) == ""
    assert f"promoted by the operator at {UUID}:41" in lonely.log.read_text()
    first, second = lineage(lonely).splitlines()
    assert first.startswith("7/aa,41/")
    assert second == "7/aa"
    assert "secret" not in (lonely.run_dir / "statements").read_text()
    assert not list(lonely.run_dir.glob("promote.[co]*"))


def test_during_a_password_rotation_the_operators_password_is_used(lonely: FakeContainer) -> None:
    assert "does not answer root: ERROR 1045" in promote(lonely, TAKES="it's new")
    assert lineage(lonely) == "7/aa\n"
    assert promote(lonely, "it's new") == ""
    assert "it's new" not in (lonely.run_dir / "statements").read_text()
    assert not list(lonely.run_dir.glob("promote.[co]*"))


@pytest.mark.parametrize("before", ["7/aa\n", "7/aa,9/bb\n7/aa\n", ""], ids=["one", "two lines", "none"])
def test_the_lineage_is_unchanged_if_it_does_not_become_primary(lonely: FakeContainer, before: str) -> None:
    (lonely.keep / "lineage").write_text(before)
    if not before:
        (lonely.keep / "lineage").unlink()
    assert "did not become Primary within 20 s: ERROR 1210: not now" in promote(lonely, HOLDS_OUT="yes")
    assert lineage(lonely) == before


@pytest.mark.parametrize(
    ("phase", "status", "words"),
    [
        ("joining", f"synced yes {UUID}", "it is primary, and only"),
        ("parked", "- - -", "it is parked, and only"),
        ("joining", "disconnected no -", "does not tell its position"),
    ],
)
def test_only_a_member_that_lost_its_quorum(
    lonely: FakeContainer, phase: str, status: str, words: str
) -> None:
    (lonely.run_dir / "phase").write_text(f"{phase}\n")
    (lonely.run_dir / "status").write_text(f"{status}\n")
    assert words in promote(lonely)
    assert lineage(lonely) == "7/aa\n"


def test_the_query_reports_the_members_recovery_state(lonely: FakeContainer) -> None:
    seen = parse_evidence(MEMBER, query(lonely, "galera-1"))
    assert (seen.phase, seen.position, seen.view_seqno, seen.view) == ("nonprimary", f"{UUID}:41", 9, ALL)
    lonely.fake("mariadb", "echo 'ERROR 2002 (HY000)' >&2; exit 1")
    assert "does not answer" in parse_evidence(MEMBER, query(lonely, "galera-1")).why


@pytest.mark.parametrize(
    ("name", "then", "outcome"),
    [
        ("discard", "joining", "takes the data of the Primary"),
        ("consent", "primary", "is Primary"),
        ("discard", "parked", None),
        ("consent", "parked", None),
    ],
)
def test_a_member_reads_the_override_and_none_is_left_behind(
    parked: FakeContainer, name: str, then: str, outcome: str | None
) -> None:
    on_pause(parked, f'cp "$file" "$run_dir/seen"; echo {then} >"$run_dir/phase"')
    reply = request(parked, "override", name=name, value=f"{UUID}:7", acts_now=True)
    assert (reply.content.get("outcome"), "withdrawn" in reply.failure) == (outcome, not outcome)
    assert (parked.run_dir / "seen").read_text() == f"{UUID}:7\n"
    assert f"the operator's override: {name}" in parked.log.read_text()
    assert not (parked.keep / "operator" / name).exists()


def test_discard_stays_pending_until_a_member_is_primary(parked: FakeContainer) -> None:
    parked.fake("mariadb", "exit 1")
    assert request(parked, "override", name="discard", value=UUID, acts_now=False).failure == ""
    assert query(parked, "galera-1").notes["discard"] == UUID


def test_a_member_that_is_not_parked_gets_no_override(parked: FakeContainer) -> None:
    (parked.run_dir / "phase").write_text("joining\n")
    reply = request(parked, "override", name="discard", value=UUID, acts_now=True)
    assert "it is joining, and this command works only on a parked" in reply.failure
    assert not (parked.keep / "operator").exists()


@pytest.mark.parametrize(("deletes_data", "left"), [(False, [(5, False), (6, True)]), (True, [(6, True)])])
def test_only_the_named_incidents_are_acknowledged(
    lonely: FakeContainer, deletes_data: bool, left: list[tuple[int, bool]]
) -> None:
    for record in (lonely.keep / "voted-out" / time for time in "56"):
        (record / "data").mkdir(parents=True)
        (record / "event").write_text("u:7\t-\tDROP TABLE t\n")
    found = findings_in(request(lonely, "acknowledge", times=[5], deletes_data=deletes_data).content)
    assert [(incident.time, incident.is_new) for incident in found.incidents] == left
    assert query(lonely, "galera-1").findings == found


@pytest.mark.parametrize(
    ("storage", "donor", "is_refused"),
    [("volume", "galera-2", False), ("ephemeral", "", False), ("ephemeral", "galera-2", True)],
)
def test_a_resync_from_a_named_donor_needs_a_volume(
    tmp_path: Path, storage: str, donor: str, is_refused: bool
) -> None:
    """The release's own program would signal PID 1, so a fake stands in."""
    member = FakeContainer(tmp_path)
    member.fake("consistency", 'printf "%s," "$@"', "program")
    member.environment["GALERA_STORAGE"] = storage
    reply = request(member, "resync", donor=donor)
    assert ("cannot remember a donor" in reply.failure) == is_refused
    assert reply.content == ({} if is_refused else {"outcome": f"resync,{donor},"})


@pytest.mark.parametrize("lines", [[], ["2.0 (galera-1): State transfer from 0.0 (galera-2) complete."]])
def test_the_transfers_come_from_the_servers_log(parked: FakeContainer, lines: list[str]) -> None:
    (parked.run_dir / "mariadbd.log").write_text("\n".join(["ready", *lines, ""]))
    assert request(parked, "transfers") == Reply(content={"lines": lines})


def test_the_state_comes_from_its_files(parked: FakeContainer) -> None:
    (parked.run_dir / "reason").write_text("a=b [v1 no-quorum]\n")
    (parked.run_dir / "draining").write_text("leaving\n")
    assert request(parked, "state").content == {
        **{"phase": "parked", "reason": "a=b [v1 no-quorum]", "draining": "leaving"},
        **{"view_now": "", "tables": "", "worked": ""},
    }


def test_a_read_uses_the_monitors_login(parked: FakeContainer) -> None:
    parked.fake("mariadb", r'''printf '%s\t%s\n' "${1##*/}" "${@: -1}"''')
    assert request(parked, "read", statement="SELECT 'a'").content == {
        "rows": [["monitor.cnf", "SELECT 'a'"]]
    }
