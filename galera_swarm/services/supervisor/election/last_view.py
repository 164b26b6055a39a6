"""Rules 7 and 8: any member of the last Primary view may hold the newest transaction, so all must answer."""

from dataclasses import dataclass

from galera_swarm.services.supervisor.election.table import Table, Verdict


@dataclass(frozen=True)
class Required:
    """view: as UUID:SEQNO MEMBER..., if a member knows one. names: none if all are declared absent."""

    view: str = ""
    names: tuple[str, ...] = ()


def find_required(table: Table) -> Required:
    """Return the members of the newest view that has one which is not declared absent."""
    uuid, found = table.own.data.uuid, Required()
    views = [each.view for each in table.all if each.view and not table.is_superseded(each)]
    views = [view for view in views if view.uuid == uuid]
    seqnos = {view.seqno for view in views}
    for seqno in sorted(seqnos - {-1} or seqnos, reverse=True):
        # Views of unknown seqno are merged in, so that no guess excludes a member.
        members = sorted({name for view in views if view.seqno in (seqno, -1) for name in view.members})
        found = Required(f"{uuid}:{seqno} {' '.join(members)}")
        if present := [name for name in members if name not in table.absent]:
            # The data of one that is declared absent counts if it answers.
            returned = [name for name in members if name in table.absent and name in table.by_name]
            return Required(found.view, (*present, *returned))
    return found


def park_without_last_view(table: Table, required: Required) -> Verdict | None:
    """Rule 7. Without a view, nothing shows which members may hold newer transactions."""
    if required.names:
        return None
    forces = f"forces a bootstrap from {table.own.data.position}"
    if table.own.is_forced:
        return table.own_bootstrap(
            "forced-bootstrap", f"no member is left to wait for, and the operator {forces}"
        )
    if required.view:
        reason = "every member of the last Primary view is declared absent"
        return Verdict(
            "park", "all-absent", reason, "a member becomes Primary, or you correct database.absent"
        )
    return Verdict(
        "park",
        "no-last-view",
        "no reachable member knows the last Primary view, so any member may hold newer transactions",
        "a member that knows it answers, a member becomes Primary,"
        f" or `galera-swarm force-bootstrap` {forces}",
    )


def park_for_unknown_positions(table: Table, required: Required) -> Verdict | None:
    """Rule 8. A member that does not answer may be alive, and an unknown position may be the highest."""
    missing = ", ".join(
        f"{name} (answers from two places)" if name in table.duplicates else name
        for name in required.names
        if name not in table.by_name
    )
    if missing:
        return Verdict(
            "park",
            "member-unreachable",
            f"cannot bootstrap: {missing} did not answer, but was in the last Primary view and may hold newer"
            " transactions",
            f"{missing} answers, a member becomes Primary, or you add it to database.absent",
            view=required.view,
        )
    for name in required.names:
        if table.by_name[name].phase != "parked" or table.by_name[name].data.kind in ("unknown", "lost"):
            return Verdict(
                "park",
                "peer-recovery-failed",
                f"{name} was in the last Primary view, and cannot recover its position",
                f"{name} recovers, a member becomes Primary,"
                " or you give up its data with `galera-swarm discard`",
                view=required.view,
            )
    return None
