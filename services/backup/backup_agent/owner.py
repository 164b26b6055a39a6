"""Which cluster a repository belongs to. Only that one writes to it and prunes it; any may restore from it.

The `owner` snapshot with the highest `turn` names the cluster's UUID and the SWITCH of its timelines. Either
identifies it: the UUID outlasts a time without backups, and SWITCH a cluster that its stack had to recreate.
"""

from .catalogue import Catalogue, Owner
from .errors import BackupError
from .schedule import Notes


class ForeignError(BackupError):
    """The repository is another cluster's."""


def require_own(catalogue: Catalogue, own: Owner, notes: Notes, place: str) -> None:
    """Raises ForeignError. A repository of an earlier release belongs to the cluster that has used it."""
    if owner := catalogue.owner:
        is_ours = owner.uuid == own.uuid or owner.switch == own.switch
    else:
        lines = [one.line.split(".") for one in catalogue.backups]
        is_known = any(line[0] == notes["line"].text or line[-1] == own.switch for line in lines)
        is_ours = not lines or is_known or (bool(place) and notes["place"].text == place)
        switches = [line[-1] for line in lines]
        if own.switch in switches and set(switches[switches.index(own.switch) :]) != {own.switch}:
            is_ours = switches[0] == own.switch  # two stacks share it, and the earlier one keeps it
    if not is_ours:
        message = (
            "the backup repository belongs to another cluster, so this one only reads it. Give this stack its"
            " own backup.to. If the repository should be this stack's, run `galera-swarm backup --take-over`;"
            " a replacement for a lost stack restores first"
        )
        raise ForeignError(message)
