"""Plans a restore: the backup to begin with, and the archived logs that take it to the target.

A log holds the transactions first+1 to last of one timeline (`line`), within which a GTID is unique. `rank`
orders entries as they were written. Foreign transactions came by asynchronous replication, and have their own
GTID domains.
"""

import time
from dataclasses import dataclass

from galera_swarm.services.agent_common.gtid import Gtid, Position, number_in, parse_gtid, position_of

from .catalogue import Backup, Catalogue, Log, Skip
from .errors import BackupError
from .owner import rivals

#: A member logs a peer's transaction when it applies it, which may be up to this many seconds later.
APPLY_LAG = 60
#: Seconds by which the dates of snapshots may be out of order although the clocks were right.
_DATE_SLACK = 300


class PlanError(BackupError):
    """The target cannot be reached with what the repository holds."""


@dataclass(frozen=True, kw_only=True)
class Target:
    """A moment, a transaction or the end of the backup; by default, the newest archived transaction.

    foreign: with a transaction of the cluster, also the foreign transactions after it, up to these.
    """

    moment: int | None = None
    gtid: Gtid | None = None
    is_backup: bool = False
    foreign: tuple[Gtid, ...] = ()

    def is_within(self, position: Position) -> bool:
        """Return whether the target is a transaction that the position has reached."""
        if self.gtid is None:
            return False
        ahead = number_in(position, self.gtid.domain) - self.gtid.number
        return ahead > 0 or (
            ahead == 0 and all(number_in(position, gtid.domain) >= gtid.number for gtid in self.foreign)
        )


NEWEST = Target()


def parse_target(text: str) -> Target:
    """Parse `-`, `backup`, `@SECONDS` or a GTID."""
    if text in ("-", "backup"):
        return Target(is_backup=text == "backup")
    if text.startswith("@") and text[1:].lstrip("-").isdecimal():
        return Target(moment=int(text[1:]))
    if gtid := parse_gtid(text):
        return Target(gtid=gtid)
    message = f"{text} is neither a moment nor a GTID"
    raise PlanError(message)


@dataclass(frozen=True, kw_only=True)
class Route:
    """A backup and the logs to replay on it.

    until, position: the time and the GTIDs that they reach. witness: the last log on the way, which may add
    no transaction, but shows that there was none until that time.
    """

    backup: Backup
    logs: tuple[Log, ...]
    until: int
    position: Position
    witness: Log | None = None

    @property
    def reached(self) -> Gtid:
        """Return the last GTID in the cluster's domain."""
        return self.position[self.backup.gtid.domain]

    @property
    def rank(self) -> tuple[int, int]:
        """Return the rank of its newest entry."""
        return max(entry.rank for entry in (self.backup, *self.logs, self.witness) if entry)

    def unknown(self, target: Target = NEWEST) -> Skip | None:
        """Return the first transactions before the target that the logs may lack."""
        skips = (
            skipped for log in self.logs for skipped in log.unknown if skipped.until > self.backup.gtid.number
        )
        if (skip := min(skips, default=None)) is None:
            return None
        skip = Skip(max(skip.after, self.backup.gtid.number), skip.until, max(skip.at, self.backup.at))
        if target.gtid and target.gtid.domain == self.backup.gtid.domain:
            return skip if target.gtid.number > skip.after else None
        return skip if target.moment is None or target.moment > skip.at else None


def utc_text(seconds: int) -> str:
    """Formats a Unix time for messages."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(seconds))


def is_per_member(line: str) -> bool:
    """Return whether a timeline's GTIDs are one member's alone. Its name then has a fourth part."""
    return line.count(".") > 2


def shared(line: str) -> str:
    """Return a timeline's name without its member part."""
    parts = line.split(".")
    return ".".join([*parts[:2], parts[-1]]) if is_per_member(line) else line


def walk(catalogue: Catalogue, backup: Backup, target: Target = NEWEST) -> Route:
    """Follows the logs from the backup towards the target, as far as they have no gap."""
    own = [log for log in catalogue.logs if log.line == backup.line]
    number, until, logs, witness = backup.gtid.number, backup.at, [], None
    position, rank = position_of([*backup.foreign, backup.gtid]), backup.rank
    while not _is_there(target, position, until):
        own = [log for log in own if log.last > number or (log.last == number and log.rank > rank)]
        following = max(
            (log for log in own if log.first <= number), key=lambda log: (log.last, log.rank), default=None
        )
        if following is None:
            break
        if following.last > number or following.foreign:
            logs.append(following)
        number, until, witness = following.last, max(until, following.at), following
        rank = max(rank, following.rank)
        position |= position_of([*following.foreign, backup.gtid._replace(number=number)])
    return Route(backup=backup, logs=tuple(logs), until=until, position=position, witness=witness)


def _is_there(target: Target, position: Position, until: int) -> bool:
    if target.moment is not None:
        return until >= target.moment + APPLY_LAG
    return target.is_backup or target.is_within(position)


def plan(catalogue: Catalogue, wanted: str, target: Target) -> Route:
    """Return the route to a target. wanted: a prefix of a backup's ID, or `-` for the newest suitable one.

    A route may cross transactions that may be missing, or end at a gap, only if the backup is named.
    """
    route = _route(catalogue, wanted, target)
    if wanted == "-" and (others := rivals(catalogue, route.backup)):
        choice = " or ".join(
            f"--backup {backup.short} --to {walk(catalogue, backup).reached}"
            f" ({utc_text(backup.at)}, {backup.size >> 20} MiB)"
            for backup in [route.backup, *others]
        )
        message = f"several stacks wrote to this repository. Name a backup, for the newest data {choice}"
        raise PlanError(message)
    if wanted == "-" and (skip := route.unknown(target)):
        message = (
            f"{gap_after(catalogue, route)}. Restore --to {route.reached._replace(number=skip.after)}, or"
            f" name --backup {route.backup.short} with a later --to, and do without them"
        )
        raise PlanError(message)
    if wanted == "-" and target == NEWEST and (gap := gap_after(catalogue, route)):
        message = f"{gap}. Restore --to {route.reached} --backup {route.backup.short}, or wait for a backup"
        raise PlanError(message)
    if wanted == "-" and target.moment is not None and _is_misdated(catalogue, route):
        message = (
            f"a server's clock was set back, so the archive's dates cannot place {utc_text(target.moment)}."
            f" Restore --to a GTID, or add --backup {route.backup.short} and check which data you get"
        )
        raise PlanError(message)
    return route


def _is_misdated(catalogue: Catalogue, route: Route) -> bool:
    """Return whether dates run backwards along the route, or other transactions are dated within its time."""
    backup = route.backup
    return any(log.at < backup.at - _DATE_SLACK and log.ranked for log in route.logs) or any(
        backup.at + _DATE_SLACK < log.at < route.until - _DATE_SLACK
        for log in catalogue.logs
        if log.line == backup.line and not backup.gtid.number <= log.last <= route.reached.number
    )


def gap_after(catalogue: Catalogue, route: Route) -> str:
    """Describes the first gap between a route's backup and the end of the archive; empty without one."""
    if skip := route.unknown():
        return f"the archive has a gap after {utc_text(skip.at)}: {skip}"
    number, line = route.reached.number, route.backup.line
    if later := [log.first for log in catalogue.logs if log.line == line and log.first > number]:
        lacking = f"transactions {number + 1} to {min(later)}"
        return f"the archive has a gap after {utc_text(route.until)}: it lacks {lacking}"
    end = route.rank
    lines = {shared(entry.line) for entry in [*catalogue.backups, *catalogue.logs] if entry.rank > end}
    if lines and shared(line) not in lines:
        return f"the archive has a gap after {utc_text(route.until)}: a new GTID timeline began"
    return ""


def _route(catalogue: Catalogue, wanted: str, target: Target) -> Route:
    backups = _candidates(catalogue, wanted, target)
    if wanted == "-" and target.gtid:
        _refuse_ambiguous(catalogue, backups, target, target.gtid)
    if wanted == "-" and target == NEWEST:  # while members' GTIDs differ, an older backup may lead further
        others = [backup for backup in backups[1:] if is_per_member(backup.line)]
        return max(
            (walk(catalogue, backup) for backup in [backups[0], *others]), key=lambda route: route.rank
        )
    faults = []
    for backup in backups:
        route = walk(catalogue, backup, target)
        if not (fault := shortfall(route, target)):
            return route
        faults.append(fault)
    raise PlanError(faults[0])


def _refuse_ambiguous(catalogue: Catalogue, backups: list[Backup], target: Target, gtid: Gtid) -> None:
    """Refuses a GTID that several timelines have: numbers are reused after a restore, or a lossy crash."""
    logs = [
        log for log in catalogue.logs if log.domain == gtid.domain and log.first < gtid.number <= log.last
    ]
    having = sorted(
        [*logs, *(candidate for candidate in backups if candidate.gtid == gtid)], key=lambda entry: entry.at
    )
    lines = {entry.line: entry.at for entry in reversed(having)}
    if len(lines) < 2:
        return
    choices = []
    for line, at in sorted(lines.items(), key=lambda item: item[1]):
        leading = (candidate for candidate in backups if candidate.line == line)
        backup = next(
            (backup for backup in leading if not shortfall(walk(catalogue, backup, target), target)), None
        )
        choices.append(
            f"--backup {backup.short} for the one between {utc_text(backup.at)} and {utc_text(at)}"
            if backup
            else f"no backup leads to the one before {utc_text(at)}"
        )
    message = (
        f"{gtid} is ambiguous, because GTIDs were used again after a restore or a crash."
        f" Name a time, or add a backup: {'; '.join(choices)}"
    )
    raise PlanError(message)


def _candidates(catalogue: Catalogue, wanted: str, target: Target) -> list[Backup]:
    """Return the backups that could lead to the target, newest first."""
    named = [backup for backup in catalogue.backups if wanted == "-" or backup.id.startswith(wanted)]
    in_domain = named if target.gtid is None else _with_domain(catalogue, named, target.gtid.domain)
    early = [backup for backup in in_domain if _is_early(backup, target)]
    if early:
        return (early if target.moment is None else sorted(early, key=lambda backup: backup.at))[::-1]
    if not catalogue.backups:
        message = "there is no backup in the repository yet; `galera-swarm backup` takes one"
    elif not named:
        message = f"there is no backup {wanted}; `galera-swarm backups` lists them"
    elif not in_domain:
        message = (
            f"{target.gtid} is not in the cluster's GTID domain, {named[-1].gtid.domain}, nor in one that it"
            " has replicated: name a time instead"
        )
    elif wanted == "-":
        message = f"no backup is as old as that: the oldest one is of {_placed(named[0])}"
    else:
        message = (
            f"the backup {wanted} is of {_placed(named[0])}: later than the target; leave the backup out"
        )
    raise PlanError(message)


def _with_domain(catalogue: Catalogue, backups: list[Backup], domain: int) -> list[Backup]:
    """Return the backups whose timeline has that GTID domain."""
    entries = [*catalogue.backups, *catalogue.logs]
    lines = {entry.line for entry in entries if domain in position_of(entry.foreign)}
    return [backup for backup in backups if backup.gtid.domain == domain or backup.line in lines]


def _is_early(backup: Backup, target: Target) -> bool:
    """Return whether the backup has nothing after the target.

    With several domains, their order is unknown.
    """
    if target.gtid is None:
        return target.moment is None or backup.at <= target.moment
    number = number_in(position_of([*backup.foreign, backup.gtid]), target.gtid.domain)
    is_alone = target.gtid.domain == backup.gtid.domain and not backup.foreign
    return number < target.gtid.number or (is_alone and number == target.gtid.number)


def _placed(backup: Backup) -> str:
    position = position_of([backup.gtid, *backup.foreign])
    return f"{utc_text(backup.at)}, at {','.join(map(str, position.values()))}"


def shortfall(route: Route, target: Target) -> str:
    """Return why a route does not get to a target; empty if it does."""
    if target.moment is not None and route.until < target.moment:
        return f"the archived binary log ends at {utc_text(route.until)}, with {route.reached}"
    if target.gtid is not None and not target.is_within(route.position):
        return (
            f"the transaction {target.gtid} is not in the archived binary log, which ends with"
            f" {route.position.get(target.gtid.domain, route.reached)} of {utc_text(route.until)}"
        )
    return ""


def space_needed(route: Route) -> int:
    """Return bytes for the data, its redo log, and one snapshot of logs with the relay log made from it."""
    return route.backup.size * 11 // 10 + (96 << 20) + 2 * max((log.size for log in route.logs), default=0)


def plan_lines(catalogue: Catalogue, route: Route, target: Target = NEWEST) -> list[str]:
    """Return the answer to `ask plan`, which operations/backup/target.py reads."""
    backup, entries = route.backup, [*catalogue.backups, *catalogue.logs]
    lines = [f"full {backup.short} {backup.at} {backup.gtid}", *(f"log {log.short}" for log in route.logs)]
    if shared(max(entries, key=lambda entry: entry.rank).line) != shared(backup.line):
        lines.append(f"ended {max(entry.at for entry in entries if entry.line == backup.line)}")
    if is_per_member(backup.line):
        lines.append(f"counted {backup.member}")
    if skip := route.unknown(target):
        lines.append(f"lacks {skip}")
    lines += [
        f"failed {result.failed}"
        for candidate in catalogue.backups
        if candidate.line == backup.line and backup.at <= candidate.at < route.until and route.logs
        if (result := catalogue.test_result_of(candidate))
        and result.failed
        and (result.until or candidate == backup)
    ]
    # `restore` uses this date to see whether the newest writes have arrived, so it is the last one written.
    until = route.rank[1] if target == NEWEST else route.until
    return [*lines, f"space {backup.size} {space_needed(route)}", f"until {until} {route.reached}"]
