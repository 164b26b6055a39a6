"""The command line in a backup agent's container. Every release calls it, so answers keep their form.

do start JOB [WORD...]      begin a job: take | prove BACKUP | fetch UUID BACKUP TARGET [no-events]
                            | extract-ID BACKUP TARGET REQUEST | find WORDS SINCE
                            | save_uploads | restore_uploads BACKUP UNTIL
do stop JOB                 interrupt it
do look JOB BYTE            its state, and its output from that byte on
do ask QUESTION [WORD...]   answer at once

With `--source` as the first word, a job or a question reads the repository of `backup.restoreFrom`.

The container itself uses `do serve ROLE` (agent, prover, room, mirror or uploads; see ../agent),
`do stopped` at its end, and `do run JOB` for the process of a started job. `prove` is a restore test, `fetch`
prepares a full restore, and `extract` is a partial restore.
"""

import json
import os
import shutil
import sys
import traceback
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common.waiting import wait_for

from . import daemon, jobs, keys, mirror, prover, restore, space, tables, uploads, windows
from .agent import Agent, connect
from .archive import ARCHIVED, WAKE, archiving_member
from .config import read_config
from .errors import BackupError
from .extract import extract, request_extract
from .plan import PlanError, parse_target, plan, plan_lines
from .restore_test import run_test
from .search import search
from .sql import SqlError
from .state_copy import keep_state
from .system import log_line, note, now, text_of
from .take import take_when_free


def main() -> int:
    """Run the command, and return the exit status."""
    verb, name, *words = sys.argv[1:]
    to_source = words[:1] == ["--source"]
    agent, words = connect(read_config(os.environ), to_source=to_source), words[to_source:]
    os.umask(0o022)
    if verb == "run":
        with Path(os.devnull).open() as nothing:  # what the job starts must not hold its lock (jobs.py)
            os.dup(0)
            os.dup2(nothing.fileno(), 0)
        status = _outcome(lambda: _JOBS[name.partition("-")[0]](agent, *words))
        note(jobs.job_directory(agent.config, name) / "status", str(status))
        return status
    actions: Mapping[str, Callable[[], object]] = {
        "serve": lambda: _serve(agent, name),
        "stopped": lambda: daemon.stopped(agent),
        "ask": lambda: sys.stdout.writelines(f"{line}\n" for line in _QUESTIONS[name](agent, *words) or ()),
    }
    return _outcome(actions[verb])


def _outcome(action: Callable[[], object]) -> int:
    """Runs the action and returns an exit status. A failure prints its reason as the last line."""
    try:
        return int(action() is False)
    except (BackupError, OSError) as exc:
        print(exc, file=sys.stderr, flush=True)
    except Exception:  # noqa: BLE001 -- whoever waits for a job needs its status
        traceback.print_exc()
    return 1


def _serve(agent: Agent, role: str) -> None:
    config = agent.config
    config.spool.mkdir(exist_ok=True)
    config.run_dir.mkdir(mode=0o700, exist_ok=True)
    shutil.chown(config.run_dir, "mysql")
    agent.cluster.write_login()
    if role == "prover":
        log_line(f"waits for a backup to test beside {config.member}")
        prover.serve_one(agent, lambda words, data: _outcome(lambda: _in_prover(agent, words, data)))
    elif role == "room":
        daemon.repeat(lambda: daemon.watch_space(agent))
    elif role == "mirror":
        daemon.run_loops(agent, lambda: mirror.follow(config))
    elif role == "uploads":
        with suppress(SqlError):
            agent.notebook.release_all()
        daemon.repeat(lambda: uploads.poll(agent))
    else:
        daemon.serve(agent)


def _in_prover(agent: Agent, words: Sequence[str], data: Path) -> None:
    if words[0] == "prove":
        run_test(agent, data, words[1])
    else:
        extract(connect(agent.config, to_source=words[0] == "extract-source"), data, *words[1:])


def _backups(agent: Agent, *, with_tests: bool = False) -> Iterable[str]:
    """Return a line for each backup: ID AT MEMBER BYTES GTID VERSION UNTIL, with tabs.

    `with_tests` adds ARCHIVED TESTED FAILURE PARTIAL [GAP].
    """
    catalogue = agent.repository.catalogue()
    reaches = windows.reaches(catalogue)
    for backup in catalogue.backups:
        archived, restorable, proven, failed, is_partial = reaches[backup.id]
        fields = (
            backup.short,
            backup.at,
            backup.member,
            backup.size,
            backup.gtid,
            backup.version,
            restorable or backup.at,
        )
        more = (archived, proven, failed or "-", int(is_partial)) if with_tests else ()
        gap = windows.gap_of(catalogue, backup) if with_tests else ""
        yield "\t".join(map(str, (*fields, *more, *filter(None, [gap]))))


def _state(agent: Agent) -> list[str]:
    """Return the state of a restore, and `serves` if the member is Synced or a donor."""
    found = restore.state(agent.config)
    with suppress(SqlError):
        found["serves"] = "yes" if agent.cluster.own.status("wsrep_local_state") in ("2", "4") else ""
    return [f"{name}={value}" for name, value in found.items()]


def _plan(agent: Agent, wanted: str, target: str) -> list[str]:
    """Return the route of a restore, or `fault REASON`. wanted: a backup's ID, or `-` for any."""
    catalogue = agent.repository.catalogue(wanted)
    try:
        return plan_lines(catalogue, plan(catalogue, wanted, parse_target(target)), parse_target(target))
    except PlanError as exc:
        return [f"fault {exc}"]


def _archive(agent: Agent) -> list[str]:
    """Archive everything committed so far, if this is the active agent. The answer contains any error."""
    spool, requested_at = agent.config.spool, now()
    wait_for(lambda: now() > requested_at + 1, 3)  # the log's times are whole seconds
    (spool / WAKE).touch()
    wait_for(lambda: (at := text_of(spool / ARCHIVED)).isdecimal() and int(at) > requested_at + 1, 20)
    return text_of(spool / ARCHIVED).split("\t", 1)[1:]


def _take_over(agent: Agent) -> None:
    agent.repository.owned(takes_over=True)
    agent.notebook.delete("nologs", "failure")


_JOBS: Mapping[str, Callable[..., object]] = {
    "take": take_when_free,
    "prove": prover.request,
    "fetch": restore.fetch,
    "extract": request_extract,
    "find": search,
    "save_uploads": uploads.take,
    "restore_uploads": uploads.restore,
}
#: Each returns the lines of its answer. Some only act, such as `swap` and `settle`, the steps of a full
#: restore.
_QUESTIONS: Mapping[str, Callable[..., Iterable[object] | None]] = {
    "turn": lambda agent: [agent.member_to_back_up() or _no_member()],
    "archiver": lambda agent: [archiving_member(agent.notebook.read(), agent.cluster.standings())],
    "members": lambda agent: [
        member.value("SELECT @@wsrep_node_name") for member in agent.cluster.everybody()
    ],
    "health": daemon.health_now,
    "notebook": lambda agent: [
        "\t".join(map(str, (what, *row))) for what, row in agent.notebook.read().items()
    ],
    "backups": _backups,
    "windows": lambda agent: _backups(agent, with_tests=True),
    "uploads": lambda agent: [
        f"{backup.id[:8]} {backup.at} {backup.size}" for backup in agent.repository.catalogue().uploads
    ],
    "plan": _plan,
    "archive": _archive,
    "keep-state": keep_state,
    "unreplicated": lambda agent: [json.dumps(tables.unreplicated(agent.cluster.own))],
    "state": _state,
    "space": space.publish,
    "copied": lambda agent, until: agent.notebook.write("copied", str(int(until))),
    "foreign": lambda agent: agent.repository.foreign(),
    "take-over": _take_over,
    "add-password": keys.add,
    "retire-password": keys.retire,
    "swap": lambda agent, role, uuid: restore.swap(agent.config, role, uuid),
    "settle": lambda agent: restore.settle(agent.config),
}


def _no_member() -> str:
    message = "no member is Synced"
    raise BackupError(message)
