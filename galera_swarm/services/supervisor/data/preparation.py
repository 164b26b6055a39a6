"""Prepares the data for a join or a bootstrap. Each function returns the position to start from, if any."""

import re
import time
from collections.abc import Collection

from galera_swarm.services.supervisor.data.gcache import GCACHE
from galera_swarm.services.supervisor.data.grastate import write_grastate
from galera_swarm.services.supervisor.data.kept import DONOR, RESYNC
from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.election.evidence import describe_data
from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.standing import Data, Flaw
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.member import NULL_UUID
from galera_swarm.services.supervisor.priority import reserved_blocks
from galera_swarm.services.supervisor.volume import CONSENT, DISCARD, MARK, Volume, sync


def must_keep(data: Data, volume: Volume) -> bool:
    """Return whether it may hold writes that the cluster lacks, and the operator has not discarded it."""
    return (data.kind == "lost" or data.flaw == "inconsistent") and volume.read(DISCARD) != "unusable"


def prepare_join(recovery: Recovery, data: Data, held: Round) -> str:
    """Commit to the Primary component's history: the data is a prefix of it, kept aside or discarded."""
    volume, history, kept, verdict = recovery.state.volume, recovery.history, recovery.kept, held.verdict
    # The view of an abandoned branch would make elections wait for its members forever.
    if (view := history.view()) and (view.uuid != held.primaries[0].data.uuid or verdict.discard):
        history.forget_view()
    history.widen_view(verdict.primaries)
    if verdict.discard == "yes":
        shown = describe_data(Data(kind=data.kind, uuid=data.uuid, seqno=data.seqno))
        say(f"Discarding this member's data, as the operator allowed: {shown}")
    elif verdict.discard:
        say(
            "Requesting an SST: the data differs from the Primary component's only by view changes,"
            f" at {data.position}"
        )
    is_resync = kept.take_resync_request()
    position = data.position if data.kind == "position" and not verdict.discard and not is_resync else ""
    if data.kind != "none" and not position:
        if must_keep(data, volume):
            kept.commit_to_keeping(f"{data.uuid or NULL_UUID}:{-1 if data.seqno is None else data.seqno}")
        volume.write_durably(MARK, "discarded")
        write_grastate(volume)
        kept.move_aside()
    elif data.flaw == "ddl":  # The data still counts in an election until the SST begins.
        say(f"Requesting an SST: a schema change, write or state transfer may be incomplete at {position}")
        position = ""
        write_grastate(volume)
    else:
        volume.remove(MARK)
    if not position:  # An SST keeps the gcache, whose write sets may be of an abandoned history.
        volume.remove_durably(GCACHE)
    kept.settle_pending()  # This also applies if the data has kept its position, and no SST is due.
    history.adopt_lineage(verdict.lineage)
    volume.remove_durably(DISCARD, CONSENT)  # They concern the position that the member now leaves.
    return position


def must_share_copied_table(own: Flaw, of_peers: Collection[Flaw]) -> bool:
    """Return whether the others need an SST because of a table that CREATE TABLE ... SELECT has left.

    They do not if it is empty here, or if a peer has rows in its own: an SST could then overwrite the only
    copy of its rows.
    """
    return own != "unfilled" and "filled" not in of_peers and (own == "filled" or "unfilled" in of_peers)


def prepare_bootstrap(recovery: Recovery, data: Data, held: Round) -> str:
    """Flawed data may hold a change that no write set describes.

    The cluster then skips a seqno, which no gcache has, so that Galera gives every other member an SST.
    """
    volume, seqno = recovery.state.volume, data.seqno or 0
    must_share = must_share_copied_table(data.flaw, [each.data.flaw for each in held.standings])
    is_flawed = data.kind != "position" or data.flaw == "ddl" or must_share
    if volume.has("backup") and data.kind == "position" and seqno:
        _record_last_gtid(recovery, data)
    volume.write_durably(MARK, f"bootstrap {data.uuid} {seqno} {'ddl' if is_flawed else 'no'}")
    if is_flawed:
        say("A schema change or write may be incomplete here, so the other members will receive an SST")
        volume.remove(GCACHE)
    recovery.kept.settle_pending()
    volume.remove("../sst_in_progress")
    volume.remove_durably(RESYNC, DONOR, DISCARD)
    recovery.history.extend_lineage(data.uuid, seqno)
    first = seqno + 1 if is_flawed else seqno
    write_grastate(volume, data.uuid, first, is_safe=True)
    return f"{data.uuid}:{first}"


def _record_last_gtid(recovery: Recovery, data: Data) -> None:
    """A bootstrap continues from the binary log's last GTID.

    From InnoDB's last one, the backup agent learns whether unlogged writes followed.
    """
    if f"Recovered position: {data.position}" not in recovery.log:
        recovery.run_server()
    path = recovery.state.volume.data / "galera-swarm-bootstraps"
    with reserved_blocks(), path.open("a") as file:
        for gtid in re.findall("Recovered position: .*,(.*)", recovery.log):
            file.write(f"{int(time.time())} {gtid}\n")
    sync(path, path.parent)
