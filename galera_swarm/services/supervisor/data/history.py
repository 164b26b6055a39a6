"""Records where this member's data stands in the cluster's history, in four files of the volume.

view      UUID SEQNO NAME,NAME,...   the last Primary view; SEQNO is -1 if it could not be determined
quiet     UUID FIRST LAST            the latest run of views with no transaction between them
ahead     UUID NAME,NAME,...         see `record_members_ahead`
lineage   SEQNO/ID,...               after a bootstrap, a second line holds the previous lineage
"""

import os
import re
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress

from galera_swarm.services.supervisor.election.lineage import (
    Lineage,
    Point,
    extended,
    fork_of,
    format_lineage,
    most_complete,
    parse_lineage,
)
from galera_swarm.services.supervisor.election.standing import Data, LastView
from galera_swarm.services.supervisor.member import UUID, Phase
from galera_swarm.services.supervisor.volume import Volume

_NAMES, _SEQNO = "[A-Za-z0-9.,_-]+", "[0-9]{1,18}"
_VIEW = re.compile(f"({UUID}) (-1|{_SEQNO}) ({_NAMES})")
_QUIET = re.compile(f"({UUID}) ({_SEQNO}) ({_SEQNO})")
_AHEAD = re.compile(f"({UUID}) ({_NAMES})")


class History:
    def __init__(self, volume: Volume) -> None:
        self._volume = volume
        #: While a server runs, an older view never replaces a newer one, because an IST replays past views.
        self.oldest_to_record = -1

    # ---- views ----

    def view(self) -> LastView | None:
        found = _VIEW.fullmatch(self._volume.read("view"))
        return LastView(found[1], int(found[2]), tuple(found[3].split(","))) if found else None

    def record_view(self, view: LastView) -> None:
        """If the write fails, the file goes: a missing view parks the member, but a stale one misleads it."""
        with suppress(OSError):
            self._record_quiet_run(view)
        if 0 <= view.seqno < self.oldest_to_record:
            return
        try:
            if view != self.view():
                self._write_view(view)
        except OSError:
            self.forget_view()
            raise
        self.oldest_to_record = max(self.oldest_to_record, view.seqno)

    def _write_view(self, view: LastView) -> None:
        self._volume.write_durably("view", f"{view.uuid} {view.seqno} {','.join(view.members)}")

    def forget_view(self) -> None:
        self._volume.remove_durably("view")

    def widen_view(self, primaries: Sequence[str]) -> None:
        """If the last view has none of the members that may commit next, elections must wait for them too."""
        if (view := self.view()) and primaries and set(view.members).isdisjoint(primaries):
            self._write_view(LastView(view.uuid, view.seqno, (*view.members, *primaries)))

    def _record_quiet_run(self, view: LastView) -> None:
        """A Primary view consumes a seqno, like a transaction.

        A run is valid for one branch of the history only, so it restarts after a join or an unknown seqno.
        """
        if view.seqno < 0:
            return self._volume.remove("quiet")
        run = _QUIET.fullmatch(self._volume.read("quiet"))
        first = run[2] if run and run[1] == view.uuid and view.seqno - int(run[3]) in (0, 1) else view.seqno
        return self._volume.write("quiet", f"{view.uuid} {first} {view.seqno}")

    def quiet_since(self, uuid: str, seqno: int | None) -> int | None:
        """Return the first seqno of the run of views that ends at this position, if one does."""
        run = _QUIET.fullmatch(self._volume.read("quiet"))
        return int(run[2]) if run and (run[1], int(run[3])) == (uuid, seqno) else None

    def record_members_ahead(self, uuid: str, names: Collection[str]) -> None:
        """Record the members of a Primary component that continued without this member.

        Elections then wait for them as for members of the last view, so this member cannot undo the
        operator's promotion while they are down or unreachable.
        """
        if self._volume.read("ahead") != (text := f"{uuid} {','.join(names)}"):
            self._volume.write_durably("ahead", text)

    def members_ahead(self, uuid: str) -> list[str]:
        found = _AHEAD.fullmatch(self._volume.read("ahead"))
        return found[2].split(",") if found and found[1] == uuid else []

    # ---- the lineage; a malformed one raises ValueError ----

    def lineage_text(self, phase: Phase, data: Data) -> str:
        """A bootstrap that ended before it recorded its first view admitted no joiner and changed nothing.

        So its point is ignored, however often it is retried.
        """
        lineage, before, *_ = *self._volume.lines("lineage"), ""
        last, view = lineage.rpartition(",")[2].partition("/")[0], self.view()
        is_at_point = data.kind == "position" and str(data.seqno) == last
        has_no_server = phase in ("recovering", "failed", "parked", "bootstrapping")
        if before and is_at_point and has_no_server and view and view.uuid == data.uuid:
            return before if 0 <= view.seqno <= int(last) else lineage
        return lineage or "-"

    def lineage(self) -> Lineage:
        return parse_lineage(self._volume.read("lineage"))

    def extend_lineage(self, uuid: str, seqno: int) -> None:
        """Record that the history continues from here, whatever an unreachable member may hold beyond it."""
        self._volume.remove("ahead")
        if self.quiet_since(uuid, seqno) is None:  # Later seqnos will be reused. The sync below covers this.
            self._volume.remove("quiet")
        before = self.lineage_text("parked", Data(kind="position", uuid=uuid, seqno=seqno))
        lineage = extended(parse_lineage(before), Point(seqno, os.urandom(6).hex()))
        self._volume.write_durably("lineage", f"{format_lineage(lineage)}\n{before}")

    def adopt_lineage(self, lineage: Lineage) -> None:
        """The other two files concern the position that the member now leaves. The sync covers them."""
        self._volume.remove("quiet", "ahead")
        self._volume.write_durably("lineage", format_lineage(lineage))

    def update_lineage(self, of_peers: Iterable[Lineage], confirmed: int) -> bool:
        """Learn from Primary peers, which may have been bootstrapped again since this member copied theirs.

        confirmed: the seqno of a Primary view in which all members had this member's lineage, or -1. If a
        peer forked before it, this member has diverged: then nothing changes, and the result is False.
        """
        own, theirs = self.lineage(), list(of_peers)
        forks = (fork_of(own, lineage) for lineage in theirs)
        if any(fork is not None and fork < confirmed for fork in forks):
            return False
        if (best := most_complete(own, *theirs)) != own and fork_of(best, own) is None:
            self._volume.write_durably("lineage", format_lineage(best))
        return True
