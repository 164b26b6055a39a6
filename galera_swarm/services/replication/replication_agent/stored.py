"""The JSON rows of the replication agents' state (state.py). Older agents and other stacks read them too.

The source is the server that the cluster replicates from, and a stack is a galera-swarm cluster. A cutover
makes the source read-only and this cluster writable. A stop is an error after which data must be copied
again.
"""

import json
import shlex
from collections.abc import Mapping
from typing import Any, NotRequired, TypedDict, cast

#: A binary log file: its server's id, its name, and when it was begun.
LogFile = list[str | int]


class Fence(TypedDict):
    """What a cutover changes on the source; stored before it is done, so that any agent can undo it.

    token: for a galera-swarm source, which later recognises its successor by it. Empty for other sources.
    before: for other sources, each host's variables that have to be changed, with their old values.
    is_managed: the account may not set them, and the source's owner has made it read-only.
    """

    token: str
    before: dict[str, dict[str, str]]
    is_managed: NotRequired[bool]


class Events(TypedDict):
    """The status of events on the source. enabled: each as database and name."""

    enabled: list[list[str]]
    scheduler: bool


class Repair(TypedDict):
    """A request to copy tables again.

    tables: each as database and name. compares: afterwards, all that differs is copied too.
    """

    tables: list[list[str]]
    compares: bool


class Handover(TypedDict):
    """What a cutover leaves, so that the old source can follow this cluster without a copy."""

    token: str  # of the fence; empty if the source was no stack, or if transactions may be missing
    position: str  # the cluster's own writes follow these GTIDs
    last: str  # the last position that it applied from the source
    history: str  # the ID of the cluster's GTID timeline
    left_open: NotRequired[bool]  # a forced cutover could not make the source read-only


class Remedy(TypedDict):
    """What has to be copied after a stop. of: that stop's message.

    tables: each as DATABASE.TABLE. is_limited: false if everything has to be copied.
    """

    of: str
    tables: list[str]
    is_limited: bool


class Stored(TypedDict, total=False):
    """A row is absent until it is first set."""

    hosts: list[str]  # the source's, as configured at the start
    wanted: list[str]  # the configured databases; empty for all
    databases: list[str]  # those that are replicated
    accounts: list[str]  # those that were copied
    skipped: dict[str, str]  # why each other account was not
    events: Events
    warnings: list[str]
    asked: float  # when a copy was last requested
    contact: float | None  # when the source was last connected
    position: dict[str, Any]  # the fields of a Position that has been applied
    stale: str  # GTIDs in the cluster's binary log from before it followed this source
    history: str  # changes when the source's positions begin to mean other transactions
    log: LogFile | None  # the source's newest, at the last connection
    stopped: str | None  # for the operator: why replication must not go on
    remedy: Remedy
    repair: Repair | None
    fence: Fence
    handover: Handover


def decode(rows: Mapping[str, str]) -> Stored:
    """Decode the rows of this or another stack."""
    return cast("Stored", {name: json.loads(rows[name]) for name in Stored.__annotations__ if name in rows})


def remedy(stored: Stored) -> Remedy | None:
    """Return what has to be copied again; None unless replication is stopped.

    Release 0.4.0 stored only a message that ends in the command.
    """
    if not (stopped := stored.get("stopped")):
        return None
    if "remedy" in stored and stored["remedy"]["of"] == stopped:
        return stored["remedy"]
    options = shlex.split(stopped.rpartition("`galera-swarm recopy")[2].removesuffix("`"))
    return {"of": stopped, "tables": options[1::2], "is_limited": bool(options)}
