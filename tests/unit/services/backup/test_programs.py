"""The agent with fakes of restic and of the image's programs."""

import io
import json
import os
import socket
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.backup.backup_agent import (
    daemon,
    health,
    jobs,
    keys,
    repository,
    state_copy,
    stream,
    take,
    tidy,
)
from galera_swarm.services.backup.backup_agent.agent import Agent
from galera_swarm.services.backup.backup_agent.catalogue import Backup
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.repository import Repository
from galera_swarm.services.backup.backup_agent.restic import Restic
from galera_swarm.services.backup.backup_agent.schedule import Note, Notes
from galera_swarm.services.backup.backup_agent.sql import Cluster
from tests.unit.services.backup.fakes import FakeNotebook, config
from tests.unit.services.backup.made import snapshot

Program = Callable[[str, str], None]
INFO = (
    "server_version = 11.8.9-MariaDB\\nbinlog_pos = filename 'l', position '4', GTID of the last"
    " change '1-1-7,2-1-1'\\n"
)


@pytest.fixture
def program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Program:
    """Puts a shell script on the PATH. It runs in the test's directory."""
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")

    def write(name: str, script: str) -> None:
        (tmp_path / name).write_text(f"#!/bin/bash\ncd {tmp_path}\n{script}\n")
        (tmp_path / name).chmod(0o755)

    write("zstd", 'while [[ $1 == -* ]]; do shift; done; exec cat "$@"')
    return write


@pytest.fixture
def agent(tmp_path: Path) -> Agent:
    own, notebook = config(tmp_path, restic=tmp_path / "restic"), cast("Any", FakeNotebook(Notes()))
    return Agent(
        config=own,
        cluster=cast("Any", SimpleNamespace(own=SimpleNamespace(login=list), standings=list)),
        notebook=notebook,
        repository=Repository(own, notebook, Restic(own)),
    )


def locked_by(program: Program, host: str, age: int, snapshots: str = "[]") -> None:
    """Fakes a lock. As in restic 0.18, `unlock` leaves a recent lock of another host."""
    lock = {
        "exclusive": True,
        "hostname": host,
        "time": datetime.fromtimestamp(datetime.now(UTC).timestamp() - age, UTC).isoformat(),
    }
    program(
        "restic",
        f"""case "$*" in
        *"unlock --remove-all"*) touch removed ;;
        *" unlock") touch unlocked ;;
        *"list locks --no-lock"*) echo 0123 ;;
        *"cat lock 0123 --no-lock"*) echo '{json.dumps(lock)}' ;;
        *snapshots*--no-lock*) echo '{snapshots}' ;;
        *) [ -e removed ] || {{ echo 'repository is already locked exclusively' >&2; exit 11; }} ;;
        esac""",
    )


@pytest.mark.parametrize(("host", "age"), [(socket.gethostname(), 0), ("backup-77", 0)])
def test_the_lock_of_a_dead_agent_is_removed(
    agent: Agent, program: Program, monkeypatch: pytest.MonkeyPatch, host: str, age: int
) -> None:
    locked_by(program, host, age)
    monkeypatch.setattr(repository, "_LOCK_SECONDS", 600)
    assert agent.repository.catalogue().backups == []
    agent.repository.save_text("end", "text", ["end"])


@pytest.mark.parametrize(
    ("host", "age", "claims"),
    [("backup-77", 50, {"tidy": Note("galera-2")}), ("the-operators-laptop", 600, {})],
)
def test_other_locks_stay_and_reading_needs_none(
    agent: Agent,
    program: Program,
    monkeypatch: pytest.MonkeyPatch,
    host: str,
    age: int,
    claims: dict[str, Note],
) -> None:
    locked_by(program, host, age)
    monkeypatch.setattr(repository, "_LOCK_SECONDS", 2)
    cast("Any", agent.notebook).rows.update(claims)
    assert agent.repository.catalogue().backups == []
    with pytest.raises(BackupError, match="is locked"):
        agent.repository.save_text("end", "text", ["end"])


def open_missing_repository(agent: Agent, program: Program, *, last_place: str) -> None:
    program("restic", 'case "$*" in *init) touch created ;; *) exit 10 ;; esac')
    agent.config.secret("place").write_text("7 db-1:/b")
    agent.notebook.write("place", last_place)
    agent.notebook.write("full")
    agent.repository.open()


def test_a_repository_that_was_there_is_not_created_again(
    agent: Agent, program: Program, tmp_path: Path
) -> None:
    with pytest.raises(BackupError, match="in db-1:/b is gone: is its disk mounted"):
        open_missing_repository(agent, program, last_place="7 db-1:/b")
    assert not (tmp_path / "created").exists()


def test_a_repository_in_another_place_is_created(agent: Agent, program: Program, tmp_path: Path) -> None:
    open_missing_repository(agent, program, last_place="7 db-1:/a")
    assert "is new" in agent.notebook.read()["gap"].text
    assert (tmp_path / "created").exists()


@pytest.mark.parametrize(
    ("place", "has_backup", "states"),
    [
        ("7 db-1:/a", False, ["none", "none"]),
        ("6 db-1:/b", False, ["none", "none"]),
        ("7 db-1:/a", True, ["none", "none"]),
        ("7 db-1:/b", True, ["good", "good"]),
        ("", True, ["good", "good"]),
    ],
    ids=["another directory", "a replaced server", "moved back", "unchanged", "an earlier release"],
)
def test_the_results_of_a_former_repository_are_not_reported(
    agent: Agent, program: Program, place: str, has_backup: bool, states: list[str]
) -> None:
    """Another agent has created the repository, so that this agent finds it in place."""
    listed = [snapshot("1", "full", "at=1", "gtid=1-1-1", "line=x.1.s", "name=a")] if has_backup else []
    program(
        "restic", f"echo '{json.dumps([entry | {'hostname': agent.config.cluster} for entry in listed])}'"
    )
    agent.config.secret("place").write_text("7 db-1:/b")
    for what, text in {"line": "x", "place": place, "full": "", "proof": ""}.items():
        agent.notebook.write(what, text)
    cast("Any", agent.notebook).rows["born"] = Note("galera-1", 1)
    agent.repository.open()
    notes = agent.notebook.read()
    lines = health.of_backups(notes, notes["place"].at, schedule="0 3 * * *", verify="0 5 * * *")
    assert [line.state for line in lines] == states
    assert notes.has_gap == (states[0] == "none")


@pytest.mark.parametrize("left", ["keys", "snapshots"])
def test_a_repository_without_its_config_is_named(agent: Agent, program: Program, left: str) -> None:
    refusal = f"Fatal: create key in repository at /b failed: repository already contains {left}"
    program("restic", f'case "$*" in *init) echo "{refusal}" >&2; exit 1 ;; *) exit 10 ;; esac')
    with pytest.raises(BackupError, match="has files but no `config`"):
        agent.repository.open()


@pytest.mark.parametrize("other", ["", "config", "snapshots/1", "index/1", "data/00/1"])
def test_a_key_is_removed_only_if_it_is_all_there_is(
    agent: Agent, program: Program, tmp_path: Path, other: str
) -> None:
    program("restic", 'case "$*" in *snapshots*) exit 10 ;; esac')
    own = replace(agent.config, store_dir=tmp_path / "store")
    for name in filter(None, ("keys/1", other)):
        (own.store_dir / name).parent.mkdir(parents=True, exist_ok=True)
        (own.store_dir / name).touch()
    Repository(own, agent.notebook, Restic(own)).create_directory()
    assert (own.store_dir / "keys/1").exists() == bool(other)


def test_a_directory_is_initialised_only_on_its_server_and_a_failure_reaches_the_others(
    agent: Agent, program: Program, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    program(
        "restic",
        """case "$*" in
        *" init"*) last=${!#}; cat "${last#*=}" >>tried; echo 'Fatal: read-only file system' >&2; exit 1 ;;
        *) exit 10 ;;
        esac""",
    )
    agent.config.secret("repository").write_text("rest:http://backup:secret@backup-store:8000/")
    own = replace(agent.config, store_dir=tmp_path / "store")
    own.store_dir.mkdir()
    clock = SimpleNamespace(monotonic=iter(range(0, 1000, 50)).__next__, sleep=lambda _: None)
    monkeypatch.setattr(repository, "time", clock)
    with pytest.raises(BackupError, match="no backup repository yet"):
        agent.repository.open()
    with pytest.raises(BackupError, match="read-only file system"):
        Repository(own, agent.notebook, Restic(own)).create_directory()
    with pytest.raises(BackupError, match="read-only file system"):
        agent.repository.open()
    assert (tmp_path / "tried").read_text() == f"{own.store_dir}\n"


@pytest.mark.parametrize("action", [tidy.tidy, state_copy.keep_state, keys.retire, take.take])
def test_another_clusters_repository_is_only_read(
    agent: Agent, program: Program, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, action: Any
) -> None:
    listed = [{"id": "1", "current": True, "tags": ["owner", "turn=1", "uuid=theirs", "switch=theirs"]}]
    program("restic", f"[[ $* == *--no-lock* ]] || touch written; echo '{json.dumps(listed)}'")
    monkeypatch.setattr("sys.stdin", io.StringIO("{}"))
    monkeypatch.setattr(keys, "write_private", Path.write_text)
    with pytest.raises(BackupError, match="belongs to another cluster"):
        action(replace(agent, cluster=Cluster(agent.config), config=replace(agent.config, run_dir=tmp_path)))
    assert not (tmp_path / "written").exists()


def test_an_archive_that_lacks_a_file_is_not_kept(agent: Agent, program: Program, tmp_path: Path) -> None:
    summary = json.dumps({"message_type": "summary", "total_files_processed": 1, "snapshot_id": "abc"})
    program(
        "restic",
        f"""case "$*" in *forget*) echo "${{@: -1}}" >forgotten ;; *) echo '{summary}'; exit 3 ;; esac""",
    )
    with pytest.raises(BackupError, match="disappeared"):
        agent.repository.save_files([tmp_path / "a", tmp_path / "b"], ["logs"], "", tmp_path / "errors")
    assert (tmp_path / "forgotten").read_text() == "abc\n"


def test_restic_gets_the_region_the_ca_and_the_containers_memory(agent: Agent, program: Program) -> None:
    program("restic", 'echo "$GOMEMLIMIT $*"')
    (authority := agent.config.secret("repository_authority")).write_text("pem")
    output = Restic(replace(agent.config, s3_region="eu-1")).run("version")[0].split()
    assert {"256MiB", "--option=s3.region=eu-1", f"--cacert={authority}"} <= set(output)


def test_an_error_shows_no_password(agent: Agent, program: Program) -> None:
    program("restic", "echo 'Fatal: rest:http://backup:hush@store:8000/ refused' >&2; exit 1")
    with pytest.raises(BackupError, match=r"restic failed: Fatal: rest:http://\*\*\*@store"):
        agent.repository.catalogue()


def test_a_backup_starts_after_the_drain_and_is_dated_by_its_end(
    agent: Agent, program: Program, tmp_path: Path
) -> None:
    program("restic", "touch opened; cat >stored")
    program(
        "mariadb-backup",
        f'[ -e opened ] && echo data && cd spool/lsn && printf "{INFO}" >xtrabackup_info && touch -d @77 *',
    )
    taken = stream.save(agent, ["full"], (tmp_path / "opened").exists, lambda _: None)
    assert (taken.at, taken.file, taken.offset, taken.version) == (77, "l", 4, "11.8.9-MariaDB")
    assert (tmp_path / "stored").read_text() == "data\n"


@pytest.mark.parametrize(
    ("name", "script", "words"),
    [
        (
            "mariadb-backup",
            "echo half; echo 'FATAL ERROR: gone' >&2; exit 1",
            "mariadb-backup failed: FATAL ERROR: gone",
        ),
        (
            "mariadb-backup",
            "echo 'Was only able to copy log from 1 to 2' >&2; exit 1",
            "raise innodb_log_file_size",
        ),
        ("mariadb-backup", "kill -9 $$", r"raise backup.memoryMb \(now 512\)"),
        ("zstd", "exit 1", "failed"),
        ("restic", "exit 12", "set backup.password"),
    ],
)
def test_restic_never_sees_the_end_of_a_stream_that_failed(
    agent: Agent, program: Program, tmp_path: Path, name: str, script: str, words: str
) -> None:
    program("restic", "cat >/dev/null && touch saved")
    program("mariadb-backup", "echo data")
    program(name, script)
    with pytest.raises(BackupError, match=words):
        stream.save(agent, ["full"], lambda: True, lambda _: None)
    assert not (tmp_path / "saved").exists()


@pytest.mark.parametrize(
    ("path", "unpacked"), [("/galera.xbstream.zst", "DATA\n"), ("/galera.xbstream", "data\n")]
)
def test_a_backup_is_unpacked_in_the_form_in_which_it_was_stored(
    agent: Agent, program: Program, tmp_path: Path, path: str, unpacked: str
) -> None:
    for name, script in (("restic", "echo data"), ("zstd", "tr a-z A-Z"), ("mbstream", "cat >unpacked")):
        program(name, script)
    backup = Backup(id="a", at=1, line="x", gtid=Gtid(1, 1, 1), path=path)
    stream.unpack(agent, backup, tmp_path, lambda _: None)
    assert (tmp_path / "unpacked").read_text() == unpacked
    program("restic", "echo half; echo 'ciphertext verification failed' >&2; exit 1")
    with pytest.raises(stream.UnreadableError, match="verification failed"):
        stream.unpack(agent, backup, tmp_path, lambda _: None)


@pytest.mark.parametrize(
    ("code", "error"),
    [('28 "No space left on device"', stream.NoSpaceError), ('5 "I/O error"', stream.UnreadableError)],
)
def test_only_a_full_volume_counts_as_a_lack_of_space(agent, program, tmp_path, code, error):
    program("restic", "true")
    program("mbstream", f"echo 'Error writing file ./shop/workspaces.ibd (Errcode: {code})' >&2; exit 1")
    with pytest.raises(error):
        stream.unpack(agent, Backup(id="a", at=1, line="x", gtid=Gtid(1, 1, 1), path="/a"), tmp_path, print)


def test_a_running_job_is_reused_and_one_with_other_arguments_replaces_it(
    program: Program, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    program("do", 'echo "$3" | tee -a started; until [ -e over ]; do sleep 0.05; done')
    monkeypatch.setattr(jobs, "_DO", tmp_path / "do")
    job = tmp_path / "jobs" / "fetch"
    for words in ("early", "early", "late"):
        jobs.start(job, [words])
        assert wait_for(lambda: jobs.read_output(job, 2) == f"running\n{words[1:]}\n".encode(), 60)  # noqa: B023
    (tmp_path / "over").touch()
    assert wait_for(lambda: jobs.read_output(job, 1) == b"lost\nlate\n", 60)
    assert (tmp_path / "started").read_text() == "early\nlate\n"


@pytest.mark.parametrize("claim", ["reading", "reading-0a1b2c3d"])
def test_nothing_is_pruned_under_a_reader(agent: Agent, program: Program, tmp_path: Path, claim: str) -> None:
    program("restic", 'echo "$*" >>ran')
    agent.notebook.write(claim)
    with pytest.raises(BackupError, match="is reading the repository"):
        agent.repository.exclusively("prune", seconds=0)
    assert not (tmp_path / "ran").exists()


def test_restic_times_out_on_lack_of_progress_not_on_total_time(agent: Agent, program: Program) -> None:
    program("restic", "for _ in {1..20}; do head -c 100000 /dev/zero >/dev/null; sleep 0.2; done; echo all")
    assert agent.repository.read("snapshots", seconds=3) == "all\n"
    program("restic", "exec sleep 60")
    with pytest.raises(BackupError, match="did not answer in time"):
        agent.repository.read("snapshots", seconds=1)


@pytest.mark.parametrize(("owner", "unlocks"), [("ours", True), ("theirs", False)])
def test_an_agent_unlocks_only_its_own_repository(
    agent: Agent, program: Program, tmp_path: Path, owner: str, unlocks: bool
) -> None:
    listed = json.dumps([{"id": "1", "tags": ["owner", "turn=1", f"uuid={owner}", "switch=s"]}])
    program("restic", f"[[ $* != *unlock ]] || touch unlocked; echo '{listed}'")
    daemon.unlock(agent)
    assert (tmp_path / "unlocked").exists() == unlocks


def test_a_cluster_of_another_name_shares_a_repository_only_if_it_did_before(
    agent: Agent, program: Program
) -> None:
    listed = [{"id": "1", "hostname": "production", "tags": ["owner", "turn=1", "uuid=u", "switch=s"]}]
    program("restic", f"echo '{json.dumps(listed)}'")
    agent.config.secret("place").write_text("s3 bucket")
    with pytest.raises(BackupError, match="belongs to another cluster"):
        agent.repository.open()
    agent.notebook.write("place", "s3 bucket")
    assert agent.repository.open().is_shared


@pytest.mark.parametrize("age", [60, 1900])
def test_a_lock_in_a_shared_repository_must_expire(
    agent: Agent, program: Program, tmp_path: Path, age: int
) -> None:
    locked_by(program, socket.gethostname(), age, '[{"hostname": "other", "tags": ["line=x.1.t"]}]')
    with pytest.raises(BackupError, match="is locked"):
        agent.repository.exclusively("prune", seconds=0)
    assert [(tmp_path / name).exists() for name in ("unlocked", "removed")] == [age > 1800, False]
