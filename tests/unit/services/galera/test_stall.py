"""When a member counts as stalled, what it does then, and what it must never do to a member that works."""

import time
from pathlib import Path

import pytest

from galera_swarm.services.agent_common.locks import IS_LOCKED
from providers.galera.reports import parse_report
from tests.unit.services.galera.shell import FakePeers, Shell
from tests.unit.services.galera.tables import UUID_A
from tests.unit.settings.config import WAN_ENVIRONMENT

AHEAD, LEVEL = "applied=20 flow=paused", "applied=10 flow=paused"
STALLED = "applied=10 flow=pausing stalled=disk-full"
#: Examines a member at position 10, for a sample of each of $samples: "work", or the cause of a wait.
EXAMINE = """
read -ra left <<<"idle $samples"
step=0
pause() { [[ $1 != "$stall_interval" ]] || ((step + 1 < ${#left[@]} && ++step)); }
sample_activity() {
    cause=${left[step]} desynced=${is_desynced-} has_commits=${is_committing-}
    runs_ddl=${is_ddl_running-} ddl_waits=${is_ddl_waiting-}
    queue_length=${queue-0} since_dump=${dump_seen-999}
    [[ $cause != late ]] || return 2
    [[ $cause == work ]]
}
read_progress() { polled_seqno=10 flow=$own_flow backlog=3; }
query_all_peers() { cat "$run_dir/peers"; }
set_reason() { [[ $2 == *UTC:* ]] || echo "$step: $(noted "$run_dir/stalled")$(tolerated)"; }
tolerated() { [[ ! -e $run_dir/locked ]] || echo " tolerated"; }
report() { :; }
kill_lock_holders() { echo "$step: sessions${1:+ $1}"; }
relax_flow_control() { :; }
is_provider_paused() { [[ -n ${is_paused-} ]]; }
set_weight() { [[ -z ${refuses-} ]] && echo "$step: weight $1"; }
kill() { echo "$step: kill"; }
examine_stall 10
"""


@pytest.fixture
def member(shell: Shell) -> Shell:
    for name, text in {"phase": "joining", "status": "synced yes u", "was_primary": "yes"}.items():
        (shell.run_dir / name).write_text(f"{text}\n")
    return shell


def examined(member: Shell, samples: str, flow: str, *others: str, **more: str) -> str:
    """Return the action taken at each sample. A peer with an empty answer is in the view but unreachable."""
    view = ",".join(["galera-1", *(f"p{n}" for n in range(len(others)))])
    (member.keep / "view").write_text(f"{UUID_A} 5 {view}{more.get('has_left', '')}\n")
    lines = (
        f"answer member=p{n} phase=primary view_seqno=6 view={view} {fields} address=1\n"
        for n, fields in enumerate(others)
        if fields
    )
    (member.run_dir / "peers").write_text("".join(lines))
    return ", ".join(member.run(EXAMINE, samples=samples, own_flow=flow, **more).splitlines())


HANGS, FULL, LOCKED = "stalled " * 9, "disk-full " * 3, "stalled-lock " * 5
RESTART = "2: 404 stalled, 7: 503 stalled, 7: kill"


@pytest.mark.parametrize(
    ("samples", "flow", "others", "done"),
    [
        (HANGS, "pausing", [AHEAD, AHEAD], RESTART),
        (HANGS, "free", [AHEAD, AHEAD], "2: 404 stalled, 7: 503 stalled"),
        (HANGS, "mute", [LEVEL, LEVEL], "1: 404 stalled, 4: 503 stalled, 4: kill"),
        (FULL, "free", [AHEAD, AHEAD], "2: 503 disk-full, 2: kill"),
        (FULL, "pausing", [AHEAD], "2: 503 disk-full, 2: weight 0, 2: kill"),
        (FULL, "pausing", [AHEAD, STALLED], "2: 503 disk-full, 2: weight 0, 2: kill"),
        (FULL, "pausing", [AHEAD, AHEAD, AHEAD, ""], "2: 503 disk-full, 2: kill"),
    ],
)
def test_a_stall_escalates_step_by_step(
    member: Shell, samples: str, flow: str, others: list[str], done: str
) -> None:
    assert examined(member, samples, flow, *others) == done


def test_across_datacenters_each_step_waits_longer(member: Shell) -> None:
    done = examined(member, HANGS * 2, "pausing", AHEAD, AHEAD, **WAN_ENVIRONMENT)
    assert done == "8: 404 stalled, 13: 503 stalled, 13: kill"


@pytest.mark.parametrize(
    ("samples", "flow", "others"),
    [
        ("work " * 30, "pausing", [AHEAD, AHEAD]),
        ("stalled work " * 15, "pausing", [AHEAD, AHEAD]),
        ("stalled" + " late" * 15, "pausing", [AHEAD, AHEAD]),
        (HANGS, "pausing", [LEVEL, LEVEL]),
        (HANGS, "paused", [LEVEL, LEVEL]),
        (HANGS, "pausing", ["", ""]),
        (HANGS, "pausing", ["line=1011", "line=1011"]),
        (HANGS, "mute", ["applied=20 flow=free"] * 2),
        (HANGS, "mute", [AHEAD, "applied=20 flow=pausing"]),
        (HANGS, "mute", []),
    ],
    ids=[
        *(
            "long work",
            "slow work",
            "late samples",
            "all wait",
            "paused by another",
            "nobody answers",
            "old peers",
        ),
        *("mute and harmless", "mute while another one pauses", "mute and alone"),
    ],
)
def test_no_stall(member: Shell, samples: str, flow: str, others: list[str]) -> None:
    assert examined(member, samples, flow, *others) == ""


@pytest.mark.parametrize(
    ("others", "refuses", "status"),
    [
        ([], "", 200),
        ([STALLED, STALLED], "", 200),
        (["applied=20 stalled=disk-full", STALLED], "", 503),
        ([AHEAD, f"{STALLED} leaving=yes"], "", 503),
        ([AHEAD, ""], "", 503),
        ([AHEAD], "yes", 503),
    ],
    ids=["alone", "all", "all, and behind", "another leaves", "another has just left", "keeps its weight"],
)
def test_it_stays_where_leaving_could_cost_the_quorum_or_help_nobody(
    member: Shell, others: list[str], refuses: str, status: int
) -> None:
    assert examined(member, FULL, "pausing", *others, refuses=refuses) == f"2: {status} disk-full"
    assert not {"left_stalled", "step_down", "stalled"} & {path.name for path in member.run_dir.iterdir()}


def test_the_second_of_two_stalled_members_learns_from_a_peer_that_the_first_has_left(member: Shell) -> None:
    done = examined(member, FULL, "pausing", AHEAD, has_left=",galera-2")
    assert done == "2: 503 disk-full, 2: weight 0, 2: kill"


def test_a_desynced_member_only_leaves_the_pool(member: Shell) -> None:
    assert examined(member, HANGS * 3, "free", AHEAD, AHEAD, is_desynced="2") == "2: 404 paused"


GLOBAL_LOCK = {"is_desynced": "2", "is_paused": "yes"}
TOLERATED = "2: 404 stalled-lock tolerated"


@pytest.mark.parametrize(
    ("samples", "facts", "done"),
    [
        (LOCKED * 5, {}, TOLERATED),
        (HANGS * 3, GLOBAL_LOCK, "2: 404 paused tolerated"),
        (LOCKED * 5, {"is_committing": "yes", "dump_seen": "3"}, TOLERATED),
        (LOCKED * 5, {"is_ddl_waiting": "yes", "is_committing": "yes", "dump_seen": "3"}, TOLERATED),
    ],
    ids=["table", "global", "dump", "DDL behind a dump"],
)
def test_a_clients_lock_is_tolerated(member: Shell, samples: str, facts: dict[str, str], done: str) -> None:
    assert examined(member, samples, "free", AHEAD, **facts) == done
    assert not (member.run_dir / "locked").exists()


COMMITS, DDL = {"is_committing": "yes"}, {"is_ddl_waiting": "yes"}
SESSIONS = "5: sessions, 6: sessions, 7: 503 stalled-lock"


@pytest.mark.parametrize(
    ("samples", "others", "facts", "done"),
    [
        (LOCKED * 2, [AHEAD, AHEAD], COMMITS, f"2: 404 stalled-lock, {SESSIONS}, 7: kill"),
        (LOCKED * 2, [AHEAD, AHEAD], DDL, f"{TOLERATED}, {SESSIONS}, 7: kill"),
        (HANGS, [AHEAD, AHEAD], COMMITS, RESTART),
        (LOCKED * 2, [], COMMITS | DDL, f"{TOLERATED}, {SESSIONS}, 7: kill"),
        ("stalled-lock " * 7, [STALLED, STALLED], COMMITS | DDL, f"{TOLERATED}, {SESSIONS}"),
        (LOCKED * 2, [], DDL, ""),
        (LOCKED * 2, [], COMMITS, ""),
    ],
    ids=["a commit", "DDL", "no lock", "alone", "on all members", "DDL that may be local", "a local lock"],
)
def test_waiting_writes_get_no_grace_period_although_no_peer_is_paused(
    member: Shell, samples: str, others: list[str], facts: dict[str, str], done: str
) -> None:
    assert examined(member, samples, "free", *others, **facts) == done


@pytest.mark.parametrize(("ddl", "cleared"), [("", 5), ("yes", 3)])
def test_a_stall_stays_recorded_until_ddl_runs_or_the_position_advances(
    member: Shell, ddl: str, cleared: int
) -> None:
    shows = 'report() { echo "$step: $1"; }; examine_stall 10'
    script = "survey_peers() { ahead=p0; }; " + EXAMINE.replace("examine_stall 10", shows)
    output = member.run(script, samples="stalled stalled work work work", own_flow="free", is_ddl_running=ddl)
    assert output.splitlines() == ["2: 404 stalled", f"{cleared}: applying"]


@pytest.mark.parametrize(
    ("samples", "flow", "others", "facts", "done"),
    [
        (LOCKED * 5, "pausing", [AHEAD, AHEAD], {}, f"{TOLERATED}, 5: sessions, 6: sessions, 7: 503"),
        (LOCKED * 5, "free", [AHEAD], {"queue": "250001"}, "2: sessions because over 250000"),
        (HANGS * 3, "free", [AHEAD], GLOBAL_LOCK | {"queue": "250001"}, "2: sessions because over 250000"),
        (
            LOCKED * 5,
            "free",
            ["applied=20 stalled=paused"],
            {},
            f"{TOLERATED}, 17: sessions because no other",
        ),
    ],
    ids=["flow control stays", "queue", "global queue", "no peer"],
)
def test_a_clients_lock_beyond_its_limits_costs_the_sessions(
    member: Shell, samples: str, flow: str, others: list[str], facts: dict[str, str], done: str
) -> None:
    assert examined(member, samples, flow, *others, **facts).startswith(done)
    assert not (member.run_dir / "locked").exists()


@pytest.mark.parametrize(("file", "text"), [("gives", "10.0.0.9"), ("draining", "handing-over")])
def test_the_pause_of_a_transfer_or_backup_is_no_clients_lock(member: Shell, file: str, text: str) -> None:
    (member.run_dir / file).write_text(f"{text}\n")
    assert examined(member, HANGS, "free", AHEAD, **GLOBAL_LOCK) == "2: 404 paused"


@pytest.mark.parametrize(("before", "keeps"), [(': >"$claim_file"', "keeps"), (":", "")])
def test_a_member_that_becomes_the_writer_while_it_is_locked_yields(
    member: Shell, before: str, keeps: str
) -> None:
    claims = 'survey_peers() { : >"$claim_file"; ahead=p0 applying=1; }'
    prelude = (
        f"{before}; {claims}; set_reason() {{ [[ ! -s $run_dir/locked ]] || echo keeps; }}; examine_stall 10"
    )
    script = EXAMINE.replace("examine_stall 10", prelude)
    assert member.run(script, samples=LOCKED, own_flow="free") == keeps


def test_the_agents_know_the_flow_control_of_a_locked_member(shell: Shell) -> None:
    assert f"gcs.fc_limit = {shell.run('echo $relaxed_flow_limit')};" in IS_LOCKED


def test_the_cause_of_a_restart_is_kept(member: Shell) -> None:
    examined(member, FULL, "pausing", AHEAD, AHEAD)
    assert parse_report((member.run_dir / "incident").read_text()).code == "disk-full"


def test_peers_see_the_stall(member: Shell) -> None:
    (member.run_dir / "progress").write_text(f"{time.time_ns() // 1000 + 10**8} 10 pausing 3\nrest\n")
    (member.run_dir / "stalled").write_text("503 disk-full\n")
    assert member.run("own_answer").endswith(" applied=10 flow=pausing stalled=disk-full")


@pytest.mark.parametrize(
    ("polls", "examinations"),
    [
        ("10:13 10:13 10:13 10:13", 0),
        ("10:13 11:14 11:14 11:14 12:15", 0),
        ("10:19 11:25 12:29 13:33", 0),
        ("10:13 10:14 11:14 11:14", 0),
        ("10:13 10:14 10:14", 1),
        ("10:13 -:-", 1),
    ],
    ids=["idle", "few writes", "behind and moving", "one in flight", "one is not applied", "no answer"],
)
def test_polls_start_no_process_without_a_suspicion(member: Shell, polls: str, examinations: int) -> None:
    (member.run_dir / "in_step").write_text("3\n")
    output = member.run(
        f"examine_stall() {{ echo examines; }}; for poll in {polls}; do declare -A server_vars=(); "
        "[[ $poll == -* ]] || server_vars=([wsrep_last_committed]=${poll%:*} [wsrep_received]=${poll#*:}); "
        "record_progress; wait; ((${#server_vars[@]} == 0)) || echo left; done"
    )
    assert output.split() == ["examines"] * examinations


APPLIER = "2\tsystem user\t\tNULL\tSleep\t9\t{}\tNULL\t0.000"
CLIENT = "7\tapp\t10.0.0.9:1\tshop\tQuery\t9\tcopy to tmp table\t{}\t0.000"
WAITS, BURNS = ("S 0 0", "S 90000 1"), ("S 0 0", "S 300000000 9")
IDLE_DISK, BUSY_DISK, DEAD_DISK = ("5 0", "6 0"), ("5 3", "6 3"), ("5 3", "5 3")
Pair = tuple[str, str]


@pytest.mark.parametrize(
    ("state", "statement", "applier", "client", "disk", "verdict"),
    [
        ("Write_rows", "SELECT 1", WAITS, WAITS, IDLE_DISK, "stalled"),
        ("Write_rows", "\\n (select 1)", WAITS, BURNS, IDLE_DISK, "stalled"),
        ("Write_rows", "SELECT 1", ("S 0 0", "R 90000 1"), WAITS, IDLE_DISK, "stalled"),
        ("Commit", "SELECT 1", ("D 0 0", "D 0 0"), WAITS, DEAD_DISK, "stalled-disk"),
        ("Waiting for table metadata lock", "SELECT 1", WAITS, BURNS, BUSY_DISK, "stalled-lock"),
        ("Waiting for someone to free space", "ALTER", BURNS, BURNS, BUSY_DISK, "disk-full"),
        ("Write_rows", "SELECT 1", BURNS, WAITS, IDLE_DISK, "works"),
        ("Write_rows", "SELECT 1", ("R 0 0", "R 0 0"), WAITS, IDLE_DISK, "works"),
        ("Write_rows", "SELECT 1", ("D 0 0", "D 90000 1"), WAITS, DEAD_DISK, "works"),
        ("Write_rows", "SELECT 1", WAITS, WAITS, BUSY_DISK, "works"),
        ("Commit", "SELECT 1", ("D 0 0", "D 0 0"), WAITS, IDLE_DISK, "works"),
        ("Waiting for table metadata lock", "/* x */ ALTER TABLE t", WAITS, BURNS, IDLE_DISK, "works"),
    ],
)
def test_work_is_distinguished_from_waiting(
    member: Shell, state: str, statement: str, applier: Pair, client: Pair, disk: Pair, verdict: str
) -> None:
    """A thread is STATE NANOSECONDS SWITCHES in each of two samples, the disk COMPLETED IN_FLIGHT."""
    rows = [APPLIER.format(state), CLIENT.format(statement), "thread\t2:102", "thread\t7:107"]
    (member.run_dir / "rows").write_text("\n".join([*rows, "wsrep_last_committed\t10\n"]))
    for n in (0, 1):
        fake_proc(member.peers.root / f"proc{n}", member.data, {102: applier[n], 107: client[n]}, disk[n])
    assert sampled(member) == verdict


@pytest.mark.parametrize(
    ("statement", "verdict"), [("/* m */ alter table t", "works"), ("COMMIT", "stalled")]
)
def test_a_schema_change_may_wait_for_threads_that_work_for_it(
    member: Shell, statement: str, verdict: str
) -> None:
    rows = [CLIENT.format(statement), "thread\t7:107", "wsrep_last_committed\t10\n"]
    (member.run_dir / "rows").write_text("\n".join(rows))
    for n in (0, 1):
        fake_proc(member.peers.root / f"proc{n}", member.data, {107: WAITS[n], 108: BURNS[n]}, IDLE_DISK[n])
    assert sampled(member) == verdict


@pytest.mark.parametrize(
    ("waiting", "user", "state", "statement", "verdict"),
    [
        ("RENAME TABLE a TO b", "mysql", "Filling schema table", "INSERT INTO seen", "stalled-lock"),
        ("/* m */ ALTER TABLE a", "app", "User sleep", "CALL worker()", "stalled-lock"),
        ("TRUNCATE a", "app", "Sending data", "SELECT 1", "stalled-lock"),
        ("DROP TABLE a", "app", "copy to tmp table", "ALTER TABLE a", "works"),
        ("DROP TABLE a", "app", "Collecting statistics", "ANALYZE TABLE a", "works"),
        ("DROP TABLE a", "app", "Updating", "UPDATE b", "works"),
        ("SET STATEMENT lock_wait_timeout = 5 FOR ALTER", "app", "Sending data", "SELECT 1", "stalled-lock"),
        ("-- m\\nALTER TABLE a", "app", "Sending data", "/* x */ SELECT 1", "stalled-lock"),
        ("DESCRIBE a", "app", "starting", "BEGIN", "stalled"),
        ("/* a comment that is cut", "app", "starting", "START TRANSACTION", "stalled"),
        ("CREATE TABLE c AS SELECT * FROM a", "app", "Sending data", "SELECT 1", "stalled"),
        ("INSERT INTO a", "app", "Sending data", "SELECT 1", "stalled"),
        ("FLUSH TABLES WITH READ LOCK", "app", "Sending data", "SELECT 1", "stalled"),
    ],
)
def test_a_statement_that_waits_for_a_lock_beside_a_busy_session(
    member: Shell, waiting: str, user: str, state: str, statement: str, verdict: str
) -> None:
    rows = [
        f"6\tapp\t10.0.0.9:1\tshop\tQuery\t9\tWaiting for table metadata lock\t{waiting}\t0.000",
        f"7\t{user}\t10.0.0.9:2\tshop\tQuery\t9\t{state}\t{statement}\t0.000",
        *("thread\t6:106", "thread\t7:107", "wsrep_last_committed\t10\n"),
    ]
    (member.run_dir / "rows").write_text("\n".join(rows))
    for n in (0, 1):
        fake_proc(member.peers.root / f"proc{n}", member.data, {106: WAITS[n], 107: BURNS[n]}, IDLE_DISK[n])
    assert sampled(member) == verdict


@pytest.mark.parametrize(
    ("kilobytes", "statement", "more", "verdict"),
    [
        (64, "SELECT 1", "ahead=p0", "disk-full"),
        (64, "SELECT 1", "ahead=", "stalled"),
        (2048, "SELECT 1", "ahead=p0", "works"),
        (64, "ALTER TABLE t", "ahead=p0", "works"),
    ],
    ids=["behind", "not known to be behind", "some space is left", "a schema change"],
)
def test_busy_threads_do_not_excuse_a_member_without_space(
    member: Shell, kilobytes: int, statement: str, more: str, verdict: str
) -> None:
    member.peers.free_space(kilobytes)
    rows = [
        APPLIER.format("Write_rows"),
        CLIENT.format(statement),
        "thread\t2:102",
        "wsrep_last_committed\t10",
    ]
    (member.run_dir / "rows").write_text("\n".join([*rows, ""]))
    for n in (0, 1):
        fake_proc(member.peers.root / f"proc{n}", member.data, {102: BURNS[n]}, BUSY_DISK[n])
    assert sampled(member, more) == verdict


@pytest.mark.parametrize(("kilobytes", "output"), [(0, "examines"), (2048, "")])
def test_a_member_without_space_is_examined_without_a_backlog(
    member: Shell, kilobytes: int, output: str
) -> None:
    member.peers.free_space(kilobytes)
    (member.run_dir / "in_step").write_text("3\n")
    poll = "declare -A server_vars=([wsrep_last_committed]=10 [wsrep_received]=13); record_progress; wait"
    assert (
        member.run(f"examine_stall() {{ echo examines; }}; reset_backlog_if_full; {poll}; {poll}") == output
    )


def test_a_sample_that_the_server_does_not_answer_in_time_proves_nothing(member: Shell) -> None:
    (member.run_dir / "rows").write_text("")
    assert sampled(member) == "unknown"


def sampled(member: Shell, variables: str = "") -> str:
    (member.run_dir / "server_pid").write_text("100\n")
    return member.run(
        'as_supervisor() { cat "$run_dir/rows"; }; declare -A cpu_time_of=() switches_of=() was_runnable=(); '
        f'flow=pausing disk_before="" desynced="" {variables}; '
        f"proc_dir={member.peers.root}/proc0; sample_activity; "
        f"proc_dir={member.peers.root}/proc1; sample_activity; "
        'case $? in 0) echo works ;; 1) echo "$cause" ;; *) echo unknown ;; esac'
    )


def fake_proc(root: Path, data: Path, threads: dict[int, str], disk: str) -> None:
    for thread, facts in threads.items():
        state, nanoseconds, switches = facts.split()
        (task := root / f"100/task/{thread}").mkdir(parents=True)
        (task / "stat").write_text(f"{thread} (a) b) {state} 1 1\n")
        (task / "schedstat").write_text(f"{nanoseconds} 0 {switches}\n")
    completed, in_flight = disk.split()
    (root / "self").mkdir()
    (root / "self/mountinfo").write_text(f"9 8 0:45 /v {data} rw master:1 - btrfs /dev/xvdc rw\n")
    (root / "diskstats").write_text(
        f"202 0 xvda 1 0 0 0 1 0 0 0 0 0 0\n202 32 xvdc 1 0 0 0 {completed} 0 0 0 {in_flight} 0 0\n"
    )


@pytest.mark.parametrize(
    ("kilobytes", "data", "discard", "code"),
    [
        (0, "position", "", "disk-full"),
        (70000, "position", "", ""),
        (0, "null", "", ""),
        (0, "position", "yes", ""),
    ],
)
def test_a_member_joins_on_a_full_disk_only_to_replace_its_data(
    shell: Shell, peers: FakePeers, kilobytes: int, data: str, discard: str, code: str
) -> None:
    peers.free_space(kilobytes)
    asked = (
        f'verdict_field() {{ echo {discard}; }}; data={data}; may_join || sed -n s/^code=//p <<<"$verdict"'
    )
    assert shell.run(asked) == code


def test_a_member_that_stalls_again_and_again_waits_longer_each_time(shell: Shell) -> None:
    output = shell.run(
        "unset SECONDS; SECONDS=5 data=none; for s in 0 9 39 69 129 249 489 1100; do ((SECONDS += s));"
        ': >"$run_dir/left_stalled"; count_stall; may_join; echo "$?:$((join_not_before - SECONDS))"; done'
    )
    assert output.split() == ["0:0", "1:30", "1:60", "1:120", "1:240", "1:480", "1:480", "0:0"]


@pytest.mark.parametrize(("name", "works"), [("data", "0"), ("swap", "1")])
def test_btrfs_on_a_mapped_device(shell: Shell, tmp_path: Path, name: str, works: str) -> None:
    files = {
        "self/mountinfo": "1 2 0:45 / /v rw - btrfs /dev/mapper/data rw",
        "diskstats": "253 0 dm-0 9 0 0 0 9 0 0 0 32\n253 1 dm-1 9 0 0 0 9 0 0 0 0",
        "dm-0/dm/name": name,
        "dm-1/dm/name": "data",
    }
    for path, text in files.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text + "\n")
    places = {"proc_dir": str(tmp_path), "block_dir": str(tmp_path), "data_dir": "/v"}
    assert shell.run("disk_before= waits_for_disk=; is_disk_active; echo $?", **places) == works


def test_a_clock_that_was_set_back_does_not_delay_a_join(shell: Shell) -> None:
    script = "data=none; pause 0; SECONDS=-86400; pause 0; may_join && echo joins || echo waits"
    assert shell.run(script).strip() == "joins"
