"""Records which cluster owns a repository.

Only the owner writes to it and prunes it; any may restore from it.

The `owner` snapshot with the highest `turn` names the cluster's UUID and the SWITCH of its timelines. Either
identifies it: the UUID outlasts a time without backups, and SWITCH a cluster that its stack had to recreate.

`turn` counts the changes of owner. SWITCH is a random ID that a stack renews whenever backups are enabled. It
ends the name of each timeline (`line`), which has the form ID.DOMAIN[.MEMBER@START].SWITCH.
"""

from .catalogue import Backup, Catalogue, Owner
from .errors import BackupError
from .schedule import Notes


class ForeignError(BackupError):
    """The repository is another cluster's."""


def other_stacks(catalogue: Catalogue, switch: str) -> set[str]:
    """Return the SWITCH of each stack that wrote here at the same time as the stack with `switch`.

    Earlier releases allowed that. The `owner` snapshot records these stacks, since the backups that show the
    overlap expire.
    """
    is_recorded = catalogue.owner and catalogue.owner.switch == switch
    own = [backup for backup in catalogue.backups if backup.line.endswith(f".{switch}") and not is_recorded]
    later = (
        entry.line for entry in [*catalogue.backups, *catalogue.logs] if own and entry.rank > own[0].rank
    )
    identities = tuple(f"{backup.line.partition('.')[0]}." for backup in own)
    found = {line.rpartition(".")[2] for line in later if not line.startswith(identities)}
    return found.union(catalogue.owner.others.split("+") if catalogue.owner else ()) - {switch, ""}


def rivals(catalogue: Catalogue, backup: Backup) -> list[Backup]:
    """Return the newest backup of each stack that overlaps with this backup's; none if there is an owner."""
    newest = {candidate.line.rpartition(".")[2]: candidate for candidate in catalogue.backups}
    switch = backup.line.rpartition(".")[2]
    later = [] if catalogue.owner else sorted(other_stacks(catalogue, switch))
    return [newest[other] for other in later if switch in other_stacks(catalogue, other)]


def without_other_stacks(catalogue: Catalogue, switch: str) -> Catalogue:
    """Return the catalogue without other stacks' snapshots, so that these are neither restored nor pruned."""
    others = tuple(f".{other}" for other in other_stacks(catalogue, switch))
    names = {backup.name for backup in catalogue.backups if backup.line.endswith(others)}
    return Catalogue(
        backups=[backup for backup in catalogue.backups if not backup.line.endswith(others)],
        logs=[log for log in catalogue.logs if not log.line.endswith(others)],
        parts=[part for part in catalogue.parts if part.of not in names and not part.line.endswith(others)],
        uploads=catalogue.uploads,
        owner=catalogue.owner,
        is_shared=catalogue.is_shared or bool(others),
    )


def require_own(catalogue: Catalogue, own: Owner, notes: Notes, place: str) -> None:
    """Raise ForeignError unless the repository is this cluster's.

    A repository of an earlier release has no owner, and belongs to the cluster that it backs up. `notes` are
    the rows of the agents' shared table, and `place` is the repository's configured location.
    """
    if owner := catalogue.owner:
        is_ours = owner.uuid == own.uuid or owner.switch == own.switch
    else:
        lines = [backup.line.split(".") for backup in catalogue.backups]
        is_known = any(line[0] == notes["line"].text or line[-1] == own.switch for line in lines)
        is_ours = is_known if lines else not catalogue.is_shared or "" != place == notes["place"].text
        is_ours &= not other_stacks(catalogue, own.switch)  # only the operator knows which is production
    if not is_ours:
        message = (
            "the backup repository belongs to another cluster, so this one only reads it. Give this stack its"
            " own backup.to. If the repository should be this stack's, run `galera-swarm backup --take-over`;"
            " a replacement for a lost stack restores first"
        )
        raise ForeignError(message)
