"""A full restore on one member's volume: prepared while the member runs, swapped in while it is stopped.

In the volume's .galera-swarm:
  restore/data     complete restored data       restore/from     which backup and target, for which cluster
  restore/reached  its last transaction         restore/bytes    its size
  restore/asked    the target as it was asked for
  restore/aside    when the old data was moved  restore/swapped  this member's role, once done: first | other
  newborn          the restored data after `swap`, which the member moves into place when it starts
  before-restore/TIME   the old data, for a day at least

`fetch` prepares the data on one member, the `first`. `swap` then puts every member's data aside. The first
bootstraps from the restored data, and the others receive it by SST. `settle` cleans up.
"""

import os
import shutil
from contextlib import suppress

from galera_swarm.services.agent_common.gtid import without

from . import prover, space
from .agent import Agent
from .config import Config
from .errors import BackupError
from .health import Health
from .notebook import after_restore
from .plan import NEWEST, parse_target, plan, utc_text
from .rebuild import Rebuilt, rebuild, roll_forward
from .role import is_read_only, position_statements, role_statements
from .schedule import Notes
from .sql import SqlError
from .system import as_member, locked, log_line, note, now, output_of, remove, remove_if_empty, text_of

#: Restored data restarts the cluster's history at seqno 0. So the data of a member that was away has
#: diverged, and that member parks (services/supervisor/election/lineage.py).
_SEQNO = 0
#: How long the old data is kept, in case the operator notices later that the target was wrong.
_ASIDE_SECONDS = 86400
#: The member's state files that describe the old data, and are moved aside with it.
_NOTES = ("view", "lineage", "quiet", "ahead", "vote", "logs", "operator/discard", "operator/consent")
#: The members' register of events (services/supervisor/register.py) would enable them again.
_NO_EVENTS = """UPDATE mysql.event SET status = 'DISABLED', created = created;
DROP TABLE IF EXISTS mysql.galera_swarm_events;
"""


def fetch(agent: Agent, uuid: str, wanted: str, to: str, events: str = "") -> None:
    """Build `restore/data`. uuid: the cluster's. wanted: a backup's ID, or `-` for any. to: the target.

    events: `no-events` disables all events.
    """
    config, target, place = agent.config, parse_target(to), agent.config.keep_dir / "restore"
    with prover.volume_for_restore(config), agent.reading():
        catalogue = agent.repository.catalogue(wanted)
        route = plan(catalogue, wanted, target)
        origin = f"{uuid} {route.backup.short} {route.reached if target == NEWEST else to} {events}".strip()
        if (place / "data").is_dir() and text_of(place / "from") == _with_role(origin, is_read_only(agent)):
            log_line("the data is here already")
            (place / "from").touch()
            note(place / "asked", to)
            return
        remove(
            place / "from", place / "data", place / "reached"
        )  # `from` goes first, or half-deleted data would look complete
        place.mkdir(exist_ok=True)
        place.chmod(0o711)
        draft = place / "data.tmp"
        try:
            rebuilt = rebuild(agent, catalogue, route, draft)
            roll_forward(agent, rebuilt.replay, route, target)
            log_line(f"the last transaction in the data is {rebuilt.replay.ending}")
            log_line("gives the data the accounts of this stack")
            read_only = is_read_only(agent)
            statements = _adoption(agent, rebuilt, route.backup.gtid.domain)
            statements += role_statements(draft, read_only=read_only)
            rebuilt.server.bootstrap(statements + (_NO_EVENTS if events else ""))
            state = (
                f"# GALERA saved state\nversion: 2.1\nuuid:    {uuid}\nseqno:  "
                f" {_SEQNO}\nsafe_to_bootstrap: 1"
            )
            note(draft / "grastate.dat", state)
            shutil.chown(draft / "grastate.dat", "mysql", "mysql")
            output_of("sync", "--file-system", draft)
            note(place / "bytes", str(sum(path.stat().st_size for path in draft.rglob("*"))))
            note(place / "reached", rebuilt.replay.ending, durably=True)
            note(place / "asked", to, durably=True)
            note(place / "from", _with_role(origin, read_only), durably=True)
            draft.rename(place / "data")
        finally:
            remove(draft)
            remove_if_empty(place)  # or an earlier restore's old data would never be removed


def _with_role(origin: str, read_only: bool) -> str:
    return f"{origin} read-only" if read_only else origin


def _adoption(agent: Agent, rebuilt: Rebuilt, domain: int) -> str:
    """Return the SQL that adopts restored data into this stack. domain: the backed-up cluster's GTID domain.

    If that was another stack, its domain becomes a foreign one, and this stack can replicate from it.
    """
    present = Notes()
    with suppress(SqlError):
        present = agent.notebook.read()
    own = [domain] if domain == rebuilt.server.cluster_domain else []
    return (
        as_member("accounts")
        + after_restore(agent.config.member, present)
        + position_statements(without(rebuilt.replay.position.values(), *own))
    )


def swap(config: Config, role: str, uuid: str) -> None:
    """Puts the member's data aside, and for role `first` the restored data in its place. Can be repeated."""
    keep, place = config.keep_dir, config.keep_dir / "restore"
    with locked(keep / "lock", wait=False) as is_stopped:
        if not is_stopped:
            message = f"{config.member} still runs"
            raise BackupError(message)
        if (place / "swapped").exists():
            return
        place.mkdir(exist_ok=True)
        if not (place / "aside").exists():
            remove(keep / "newborn")  # left by an earlier restore whose data the member never started on
            note(place / "aside", str(now()), durably=True)
        aside = keep / "before-restore" / text_of(place / "aside")
        (aside / "notes").mkdir(parents=True, exist_ok=True)
        if not (keep / "newborn").is_dir():
            for path in list(config.data_dir.iterdir()):
                if path.name not in (keep.name, "lost+found"):
                    path.rename(aside / path.name)
        for path in (keep / name for name in _NOTES if (keep / name).exists()):
            path.rename(aside / "notes" / path.name)
        if role == "first":  # the member moves `newborn` into place, and this override bootstraps it
            if not (keep / "newborn").is_dir():
                (place / "data").rename(keep / "newborn")
            (keep / "operator").mkdir(exist_ok=True)
            note(keep / "operator" / "consent", f"{uuid}:{_SEQNO}", durably=True)
        os.sync()
        note(place / "swapped", role, durably=True)


def state(config: Config) -> dict[str, object]:
    """Return a restore's progress. swapped is `begun` once the restored data has been moved."""
    place = config.keep_dir / "restore"
    found = {name: text_of(place / name) for name in ("from", "swapped", "reached", "bytes", "asked")}
    if not found["swapped"] and (place / "aside").exists() and (config.keep_dir / "newborn").is_dir():
        found["swapped"] = "begun"
    found["untouched"] = "yes" if (config.keep_dir / "newborn").is_dir() else ""
    return {**found, "free": space.free_for_restore(config)}


def health(config: Config) -> list[Health]:
    """Return a warning from when the restored data is ready until the command has finished."""
    place = config.keep_dir / "restore"
    if at := text_of(place / "aside"):
        text = "a restore is running or was interrupted; `galera-swarm restore --resume` finishes it"
        return [Health("restore", int(at), "warning", text)]
    text = "a restore has prepared its data and replaced nothing yet; if it was interrupted, run it again"
    return [Health("restore", 0, "warning", text)] if (place / "data").is_dir() else []


def settle(config: Config) -> None:
    """Removes a restore's files, once all members run on its data or it has been abandoned."""
    remove(config.keep_dir / "restore" / "from", config.keep_dir / "restore")


def remove_leftovers(config: Config, last_backup: int) -> None:
    """Removes abandoned and replaced data, each as large as the database.

    The replaced data is kept until a backup from a day after the restore has succeeded.
    """
    place, aside = config.keep_dir / "restore", config.keep_dir / "before-restore"
    if (place / "data").is_dir() and not (place / "aside").exists():
        made = (place / "from").stat().st_mtime if (place / "from").exists() else 0
        if now() - made > _ASIDE_SECONDS:
            log_line("removes the data of a restore that was not finished within a day")
            settle(config)
    if not aside.is_dir() or (place.exists() and not (place / "swapped").exists()):
        return
    for path in aside.iterdir():
        if path.name.isdecimal() and last_backup > int(path.name) + _ASIDE_SECONDS:
            log_line(f"removes the data from before the restore of {utc_text(int(path.name))}")
            remove(path)
    remove_if_empty(aside)
