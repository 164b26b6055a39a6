"""Writes the agent's findings: a JSON file for `galera-swarm status`, and metrics for Prometheus.

`status` reads the reports of other releases, so keys may be added but none may change.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, fields
from typing import Any, TypeVar

FILE = "/dev/shm/galera-swarm-checks.json"  # noqa: S108 - inside its own container
METRICS_PORT = 9200
#: A comparison is overdue after this many seconds.
_LIMITS = {"schemas": 6 * 3600, "rows": 7 * 86400}
#: Whatever is retried is reported after this many failures in a row.
REPORTED_FAILURES = 3
#: At most this many differing objects of each comparison get a metric.
_NAMED = 10
#: This precedes a table's name where its rows are meant.
ROWS_OF = "rows of table "
T = TypeVar("T")


@dataclass(frozen=True, kw_only=True)
class Blockage:
    """Writes do not commit on `members`. member, statement: what holds them up, where that can be seen."""

    members: list[str]
    seconds: int
    cause: str
    member: str = ""
    statement: str = ""


@dataclass(frozen=True, kw_only=True)
class UsedUp:
    """A server-wide limit that a member has reached. account: the user name that uses most of it."""

    member: str
    limit: str
    value: int
    account: str


@dataclass(frozen=True, kw_only=True)
class BrokenDefiner:
    """An object whose definer is missing, or lacks the privilege that is named like its kind.

    kind: trigger, event, view, procedure, function or package. Only the first two need such a privilege.
    """

    kind: str
    name: str
    definer: str
    is_missing: bool


@dataclass(frozen=True, kw_only=True)
class Repaired:
    """A member has taken these objects from `source`. is_verified: a comparison has found them equal since.

    kept: the table with the member's old rows. Without one, it took an SST and kept all its old data.
    """

    time: float
    member: str
    source: str
    objects: list[str]
    kept: str = ""
    is_verified: bool = False


@dataclass(frozen=True, kw_only=True)
class Compared:
    """The last complete comparison of schemas or rows, and the differences that are known now.

    time: when it began; 0 if there has been none. first: when the first comparison began. whole: when the
    last comparison began that skipped nothing. differences: for each object, the members that differ from the
    right one, or else from the majority. skipped: the reason for each table that could not be read.
    is_outdated: DDL may have changed a table since, and its rows have not been compared again.
    """

    time: float = 0
    whole: float = 0
    first: float = 0
    members: list[str] = field(default_factory=list)
    differences: dict[str, list[str]] = field(default_factory=dict)
    skipped: dict[str, str] = field(default_factory=dict)
    is_outdated: bool = False


@dataclass(frozen=True, kw_only=True)
class Report:
    """The agent's findings.

    time: of the last sample. blind: why it reached no member. failure: why the last comparison failed.

    started: since when the agent has had members to compare. size: the members in the cluster.
    is_failing: `failure` has lasted too long to be a busy moment. failures: how many came in a row.
    roles, broken_definers: some of each, as of the last comparison of schemas.
    repairs: how the repair stands, for each difference whose right version is known.
    """

    time: float = 0
    started: float = 0
    size: int = 0
    blind: str = ""
    blockage: Blockage | None = None
    schemas: Compared = field(default_factory=Compared)
    rows: Compared = field(default_factory=Compared)
    failure: str = ""
    is_failing: bool = False
    failures: int = 0
    addresses_down: list[Mapping[str, str]] = field(default_factory=list)
    roles: list[str] = field(default_factory=list)
    used_up: list[UsedUp] = field(default_factory=list)
    broken_definers: list[BrokenDefiner] = field(default_factory=list)
    repairs: dict[str, str] = field(default_factory=dict)
    repaired: list[Repaired] = field(default_factory=list)

    @property
    def overdue(self) -> list[str]:
        """Return the comparisons that have not completed for too long."""
        last = {"schemas": self.schemas.time, "rows": self.rows.whole or self.rows.first}
        late = [what for what in last if self.time - (last[what] or self.started) > _LIMITS[what]]
        return late if self.size > 1 else []

    def as_json(self) -> str:
        """Return the content of FILE."""
        return json.dumps(asdict(self))


def from_known_keys(kind: type[T], values: Mapping[str, Any]) -> T:
    """Return the dataclass from JSON, without the keys of later releases."""
    names = {item.name for item in fields(kind)}  # type: ignore[arg-type]
    return kind(**{name: value for name, value in values.items() if name in names})


def parse_report(text: str) -> Report:
    """Parse the output of `as_json`."""
    found = json.loads(text)
    parts = {what: from_known_keys(Compared, found[what]) for what in _LIMITS}
    blockage = found["blockage"] and from_known_keys(Blockage, found["blockage"])
    kinds = {"used_up": UsedUp, "broken_definers": BrokenDefiner, "repaired": Repaired}
    lists: dict[str, list[object]] = {
        key: [from_known_keys(kind, entry) for entry in found.get(key, ())] for key, kind in kinds.items()
    }
    return from_known_keys(Report, {**found, **parts, **lists, "blockage": blockage})


def metrics(report: Report) -> Iterator[str]:
    """Yield the lines in Prometheus' text format."""
    if blocked := report.blockage:
        labels = {"member": blocked.member or blocked.members[0], "cause": blocked.cause}
        yield _metric("writes_blocked_seconds", blocked.seconds, **labels, statement=blocked.statement)
    for prefix, comparison in (("schema", report.schemas), ("rows", report.rows)):
        if comparison.time:
            yield _metric(f"{prefix}_compared_seconds", int(comparison.time))
        for name, members in list(comparison.differences.items())[:_NAMED]:
            yield _metric("schema_differs", 1, object=name, members=",".join(members))
    for full in report.used_up:
        yield _metric("limit_used_up", full.value, member=full.member, limit=full.limit, account=full.account)
    for address in report.addresses_down:
        yield _metric("address_down", 1, **address)
    failing = {"members": report.failures >= REPORTED_FAILURES, "rows": bool(report.rows.skipped)}
    for what in (*_LIMITS, "members"):
        is_late = what in report.overdue or (report.size > 1 and failing.get(what, False))
        yield _metric("check_overdue", int(is_late), what=what)
    yield _metric("check_overdue", int(bool(report.blind)), what="writes")


def _metric(name: str, value: int, /, **labels: str) -> str:
    # For printable text, JSON's escapes are Prometheus'.
    printable = {key: "".join(filter(str.isprintable, text)) for key, text in labels.items()}
    pairs = ",".join(f"{key}={json.dumps(text, ensure_ascii=False)}" for key, text in printable.items())
    return f"galera_swarm_{name}{{{pairs}}} {value}"
