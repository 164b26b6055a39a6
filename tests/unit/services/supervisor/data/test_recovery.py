"""Tests how a member classifies the data in its volume."""

import os

import pytest

from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import UUID_A, UUID_B
from tests.unit.services.galera.volumes import FIND, NULL, grastate, with_data


def recovers(shell: Shell, *lines: str, status: int = 0) -> None:
    text = "\\n".join(lines)
    shell.peers.program(
        "mariadbd", f"touch '{shell.run_dir}/recovered'\nprintf '{text}\\n' >&2\nexit {status}"
    )


def position(uuid: str, seqno: int | str) -> str:
    return f"2026-11-21  3:38:45 0 [Note] WSREP: Recovered position: {uuid}:{seqno}"


def test_an_empty_volume(shell: Shell) -> None:
    (shell.data / "lost+found").mkdir()
    assert shell.run(FIND) == "none - - -"


def test_a_clean_stop_needs_no_recovery(shell: Shell) -> None:
    with_data(shell, grastate(UUID_A, 42, 1))
    recovers(shell, position(UUID_A, 1))
    assert shell.run(FIND) == f"position {UUID_A} 42 1"
    assert not (shell.run_dir / "recovered").exists()


@pytest.mark.parametrize(
    "saved", [grastate(UUID_A, -1), "", "garbage", grastate(UUID_A, "x"), grastate("nonsense", 5), None]
)
def test_after_a_crash_the_position_is_recovered_from_the_data(shell: Shell, saved: str | None) -> None:
    with_data(shell, saved)
    recovers(shell, "noise", position(UUID_A, 41), position(UUID_A, "42,0-1-2"))
    assert shell.run(FIND).split()[:3] == ["position", UUID_A, "42"]


MARK, RECORD = "galera-swarm-mark", ".galera-swarm/voted-out/1"
FLAW = 'find_state; printf "%s %s %s" "$data" "$seqno" "$flaw"'
ZERO, CRASHED = grastate(NULL, -1, 1), grastate(UUID_A, -1)
FIRST = {"galera-swarm-birth": "permit-1", ".galera-swarm/born": "permit-1"}
#: grastate.dat, further files, the seqno that InnoDB recovers (None: the recovery fails), and the result.
STATES = {
    "DDL": (ZERO, {}, 42, "position 42 ddl"),
    "DDL, recovery fails": (ZERO, {}, None, "unknown - no"),
    "grastate.dat is empty": ("", {}, 42, "position 42 ddl"),
    "read lock": (grastate(UUID_A, 50), {"ibtmp1": ""}, 42, "position 42 no"),
    "last write failed": (CRASHED, {"GRA_6_42_v2.log": ""}, 42, "position 42 ddl"),
    "last write failed, older file name": (CRASHED, {"GRA_6_42.log": ""}, 42, "position 42 ddl"),
    "other writes failed": (CRASHED, {"GRA_42_7_v2.log": "", "GRA_6_420_v2.log": ""}, 42, "position 42 no"),
    "start of an IST": (ZERO, {"sst_in_progress": ""}, 42, "position 42 ddl"),
    "stale sst_in_progress": (CRASHED, {"sst_in_progress": ""}, 42, "position 42 no"),
    "SST": (ZERO, {"sst_in_progress": "", ".sst/ibdata1": ""}, 42, "null - no"),
    "SST failed": (grastate(UUID_A, 42), {".sst/ibdata1": ""}, 42, "null - no"),
    "discarded": (grastate(UUID_A, 42), {MARK: "discarded"}, 42, "null - no"),
    "voted out": (ZERO, {MARK: "inconsistent"}, 42, "null 42 inconsistent"),
    "voted out, recovery fails": (ZERO, {MARK: "inconsistent"}, None, "null - inconsistent"),
    "voted out in 0.4.0": (
        ZERO,
        {f"{RECORD}/pending": "", f"{RECORD}/event": ""},
        42,
        "null 42 inconsistent",
    ),
    "half moved by 0.4.0": (ZERO, {f"{RECORD}/pending": "", f"{RECORD}/data/x": ""}, 42, "null - no"),
    "earlier vote": (ZERO, {f"{RECORD}/event": "", f"{RECORD}/data/x": ""}, 42, "position 42 ddl"),
    "bootstrap begun": (CRASHED, {MARK: f"bootstrap {UUID_A} 42 no"}, 42, "position 42 no"),
    "bootstrap after DDL": (
        grastate(UUID_A, 43),
        {MARK: f"bootstrap {UUID_A} 42 ddl"},
        42,
        "position 42 ddl",
    ),
    "bootstrap erased it": (CRASHED, {MARK: f"bootstrap {UUID_A} 42 no", **FIRST}, -1, "position 42 ddl"),
    "bootstrap done": (CRASHED, {MARK: f"bootstrap {UUID_A} 42 ddl"}, 44, "position 44 no"),
    "no position": (CRASHED, {}, -1, "lost 0 no"),
    "no position, first member": (CRASHED, {".galera-swarm/view": f"{UUID_A} 7 a", **FIRST}, -1, "lost 7 no"),
}


@pytest.mark.parametrize("state", STATES)
def test_what_a_crash_leaves(shell: Shell, state: str) -> None:
    saved, files, seqno, found = STATES[state]
    with_data(shell, saved)
    for name, text in files.items():
        (shell.data / name).parent.mkdir(parents=True, exist_ok=True)
        (shell.data / name).write_text(text)
    recovers(shell, position(NULL if seqno == -1 else UUID_A, seqno) if seqno else "[ERROR] corrupt")
    assert shell.run(FLAW) == found
    assert (shell.run_dir / "recovered").exists() == (found != "null - no"), "no server runs on half the data"
    (shell.data / "ibtmp1").unlink(missing_ok=True)
    assert shell.run(FLAW) == found, "nor does another crash change the result"


@pytest.mark.parametrize(
    ("files", "recovery", "flaw"),
    [
        ("t.frm #sql-alter-1-2.frm", "rm ./#*", "no"),
        ("t.frm #sql-alter-1-2.frm", "mv ./#* t.frm", "ddl"),
        ("t.frm #sql-alter-1-2.frm", ":", "ddl"),
        ("t.frm t.par #sql-alter-1-2.frm #sql-alter-1-2.par", "rm ./#*", "ddl"),
        ("t.frm", ":", "ddl"),
    ],
    ids=["rolled back", "rolled forward", "stale file", "partitioned", "other DDL"],
)
def test_only_an_alter_that_was_rolled_back_allows_an_ist(
    shell: Shell, files: str, recovery: str, flaw: str
) -> None:
    with_data(shell, ZERO)
    for name in files.split():
        (shell.data / "mysql" / name).touch()
    shell.peers.program("mariadbd", f"cd {shell.data}/mysql; {recovery}; echo '{position(UUID_A, 42)}'")
    assert [shell.run(FLAW), shell.run(FLAW)] == [f"position 42 {flaw}"] * 2


@pytest.mark.parametrize(
    ("in_order", "rows", "flaw"),
    [
        ("GRA_6_42_v2.log copy.frm", "filled", "filled"),
        ("GRA_6_42_v2.log copy.frm", "unfilled", "ddl"),
        ("copy.frm GRA_6_42_v2.log", "filled", "ddl"),
        ("GRA_6_42_v2.log copy.frm GRA_7_42_v2.log", "filled", "ddl"),
    ],
)
def test_a_table_that_was_filled_after_a_failed_write_counts(
    shell: Shell, in_order: str, rows: str, flaw: str
) -> None:
    with_data(shell, CRASHED)
    (shell.data / "d").mkdir()
    for second, name in enumerate(["grastate.dat", *in_order.split()]):
        path = shell.data / ("d" if name.endswith(".frm") else "") / name
        path.touch()
        os.utime(path, (second, second))
    recovers(shell, position(UUID_A, 42))
    fake = f'run_setup_server() {{ echo {rows} >"$run_dir/copied_table"; }}'
    assert shell.run(f"{fake}; {FLAW}") == f"position 42 {flaw}"


@pytest.mark.parametrize(
    ("own", "others", "skips"),
    [
        ("filled", "no no", True),
        ("filled", "unfilled unfilled", True),
        ("no", "no unfilled", True),
        ("ddl", "filled no", True),
        ("no", "no ddl", False),
        ("filled", "unfilled filled", False),
        ("no", "unfilled filled", False),
        ("unfilled", "unfilled no", False),
    ],
)
def test_when_a_copied_table_gives_the_others_an_sst(
    shell: Shell, own: str, others: str, skips: bool
) -> None:
    (shell.run_dir / "answers").write_text(
        "".join(f"answer flaw={flaw} line=1011\n" for flaw in others.split())
    )
    shell.run(f"data=position uuid={UUID_A} seqno=42 flaw={own}; prepare_bootstrap")
    assert (shell.data / "grastate.dat").read_text() == grastate(UUID_A, 42 + skips, 1)
    assert (shell.data / MARK).read_text().split()[-1] == ("ddl" if skips else "no")


def test_a_restore_that_crashed_in_its_bootstrap_keeps_its_position(shell: Shell) -> None:
    with_data(shell, grastate(UUID_A, 0))
    (shell.keep / "operator").mkdir()
    (shell.keep / "operator" / "discard").write_text("unusable")
    recovers(shell, position(UUID_B, 42))
    shell.run(f"find_state; prepare_bootstrap; write_grastate {UUID_A} -1 0")
    assert shell.run(FIND) == f"position {UUID_A} 0 0"
    assert not (shell.keep / "operator" / "discard").exists(), "it must not apply to a later crash"


@pytest.mark.parametrize(
    ("saved", "tries", "phase", "gives_up"),
    [
        (ZERO, 3, "primary", True),
        (ZERO, 2, "primary", False),
        (ZERO, 3, "parked", False),
        (CRASHED, 9, "primary", False),
    ],
    ids=range(4),
)
def test_when_recovery_is_given_up(shell: Shell, saved: str, tries: int, phase: str, gives_up: bool) -> None:
    with_data(shell, saved)
    output = shell.run(
        f"query_all_peers() {{ echo 'answer phase={phase} x'; }}; is_beyond_recovery {tries}; echo $?"
    )
    assert (output == "0") == gives_up


@pytest.mark.parametrize(
    ("before", "gives_up"),
    [
        ("has_room_for_copy() { false; }", False),
        (f"record_event {NULL}:-1", False),
        (f'record_event {NULL}:-1; cd "$voted_out_dir"/*; touch acknowledged', True),
        (f"record_event {UUID_A}:7", True),
    ],
    ids=["no room", "replaced before", "acknowledged", "voted out before"],
)
def test_copies_of_damaged_data_do_not_fill_the_disk(shell: Shell, before: str, gives_up: bool) -> None:
    with_data(shell, ZERO)
    output = shell.run(
        f"{before}; query_all_peers() {{ echo ' phase=primary '; }}; is_beyond_recovery 3; echo $?"
    )
    assert (output == "0") == gives_up


def test_recovery_resumes_if_the_cluster_stops_before_the_sst(shell: Shell) -> None:
    with_data(shell, ZERO)
    output = shell.run(f"""
        eval "$(sed -n '/^recover_position()/,/^verdict_field()/p' "$program_dir/entrypoint")"
        wait_for() {{ wait "$1"; }}; pause() {{ :; }}; load_permit() {{ :; }}; place_initial_data() {{ :; }}
        show_evidence() {{ echo "$data $uuid $seqno"; exit; }}
        run_recovery() {{ :; }}; query_all_peers() {{ echo 'answer phase=primary x'; }}
        recover_position >/dev/null; echo "$data"
        run_recovery() {{ echo '{position(UUID_A, 42)}'; }}; query_all_peers() {{ :; }}
        choose_action | tail -n 1
    """)
    assert output.splitlines() == ["lost", f"position {UUID_A} 42"]


@pytest.mark.parametrize(
    ("afterwards", "flaw"),
    [("ddl; reboot", "ddl"), ("ddl", "no"), ("ddl; sync_schema; reboot", "no"), ("ddl; stop; reboot", "no")],
)
def test_a_power_cut_before_ddl_was_synced_requires_an_sst(shell: Shell, afterwards: str, flaw: str) -> None:
    with_data(shell, CRASHED)
    recovers(shell, position(UUID_A, 42))
    shell.run(f"""
        cd "$data_dir"; touch ibtmp1; boot=1
        mounts_id() {{ echo "$boot"; }}; reboot() {{ boot=2; }}
        ddl() {{ touch -d tomorrow grastate.dat; }}; stop() {{ rm ibtmp1; }}
        sync_schema; {afterwards}; check_schema_sync
    """)
    assert shell.run(FLAW) == f"position 42 {flaw}"


def test_data_that_never_was_in_a_cluster(shell: Shell) -> None:
    with_data(shell)
    recovers(shell, position(NULL, -1))
    assert shell.run(FIND).startswith("foreign - -")


def test_files_that_are_no_database_are_not_overlooked(shell: Shell) -> None:
    (shell.data / "important.tar").touch()
    assert shell.run(FIND).startswith("foreign - -")


def test_new_data_that_was_never_bootstrapped(shell: Shell) -> None:
    with_data(shell)
    (shell.data / "galera-swarm-birth").write_text("permit-1\n")
    recovers(shell, position(NULL, -1))
    assert shell.run(FIND).startswith("none - -")


def test_new_data_that_crashed_before_its_first_write(shell: Shell) -> None:
    with_data(shell, grastate(UUID_A, -1))
    (shell.data / "galera-swarm-birth").write_text("permit-1\n")
    recovers(shell, position(NULL, -1))
    assert shell.run(FIND).split()[:3] == ["position", UUID_A, "0"]


def test_two_uuids_in_one_volume(shell: Shell) -> None:
    with_data(shell, grastate(UUID_A, -1))
    recovers(shell, position(UUID_B, 42))
    assert shell.run(FIND + '; printf "|%s" "$unknown_reason"').startswith("unknown - - 0|")


def test_a_failed_recovery_is_not_a_null_position(shell: Shell) -> None:
    with_data(shell, grastate(UUID_A, -1))
    recovers(shell, "[ERROR] unknown variable", status=7)
    assert shell.run(FIND).startswith("unknown - -")


def test_a_written_state_is_read_back(shell: Shell) -> None:
    (shell.data / "mysql").mkdir()
    shell.run(f"write_grastate {UUID_A} 42 1")
    assert shell.run(FIND) == f"position {UUID_A} 42 1"


def test_a_repeatedly_killed_recovery_is_retried_soon(shell: Shell) -> None:
    output = shell.run('for tries in {1..8}; do recovery_delay "$tries"; echo; done')
    assert output.split() == ["1", "2", "4", "8", "16", "30", "30", "30"]
