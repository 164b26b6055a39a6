"""The rules for which release may follow which. `TriedConfiguration` calls `refusal` during `up`.

Upstream supports two MariaDB releases in one cluster only if no long-term release lies between them
(mariadb.com/docs: "General Upgrade Information", "Upgrading Galera Cluster"). No server opens data that a
newer one has written. The Galera library is versioned separately: some of its releases raise the group
protocol version, even within one server release, and the group then rejects older libraries (see its release
notes for 26.4.18, 19, 21, 24 and 25).
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from providers.release_numbers import numbers_in

#: A release series, such as (11, 8).
Line = tuple[int, int]

#: MariaDB's long-term releases with Galera 4, the oldest first (mariadb.org/about, "Maintenance policy").
LONG_TERM: tuple[Line, ...] = ((10, 4), (10, 5), (10, 6), (10, 11), (11, 4), (11, 8), (12, 3))
#: From this series on, the current rows of system-versioned tables end in 2106 instead of 2038. A newer
#: member cannot find a row that an older one changes, and is evicted (observed from 10.11 to 11.8).
OTHER_HISTORY: Line = (11, 5)
PAGE = "docs/how-to/upgrade.md"
UNTOUCHED = "no member was touched"


@dataclass(frozen=True, kw_only=True)
class Release:
    """The versions of a server and its Galera library, as reported: `11.8.6-MariaDB`, `26.4.23(r1a2b)`.

    galera: empty if unknown.
    """

    server: str
    galera: str = ""

    @property
    def line(self) -> Line:
        """Return the release series, such as 11.8, within which the data format stays the same."""
        major, minor, *_ = (*numbers_in(self.server), 0, 0)
        return major, minor

    @property
    def is_mariadb(self) -> bool:
        """Return whether the server is MariaDB, whose data no other flavor opens.

        The version recorded in a member's volume has only numbers, and MySQL's are all below 10.
        """
        return "mariadb" in self.server.lower() or self.line >= (10, 0)

    def is_older_than(self, other: Release) -> bool:
        """Return whether the server or the library is older. An unknown library version is not compared."""
        mine, theirs = numbers_in(self.galera)[-2:], numbers_in(other.galera)[-2:]
        return numbers_in(self.server) < numbers_in(other.server) or bool(mine and theirs and mine < theirs)

    def __str__(self) -> str:
        name = "MariaDB " if self.is_mariadb else ""
        library = f" with Galera {self.galera.partition('(')[0]}" if self.galera else ""
        return f"{name}{'.'.join(map(str, numbers_in(self.server)))}{library}"


#: A release that could not be determined.
UNKNOWN = Release(server="")


@dataclass(frozen=True, kw_only=True)
class MemberRun:
    """What a member is running, or what last ran on its data.

    release: None if unknown. served: the release that last ran on its data, if that is a different one.
    lacks: why it is not Synced; empty if it is. image: the image that it runs.
    versioned: a table WITH SYSTEM VERSIONING, if there is any; None if the query failed.
    oldest: the longest-standing member of its view, which is the writer (services/supervisor/rules.py).
    is_out_of_reach: its server is unreachable.
    """

    member: str
    release: Release | None = None
    served: Release | None = None
    lacks: str = ""
    image: str = ""
    oldest: str = ""
    versioned: str | None = ""
    is_out_of_reach: bool = False

    @property
    def is_there(self) -> bool:
        """Return whether the member exists: it is running or has run before."""
        return bool(self.image or self.release or self.lacks)


def refusal(
    members: Sequence[MemberRun],
    image: str,
    to: Release,
    *,
    past: Collection[str] = (),
    absent: Collection[str] = (),
) -> str:
    """Return why the members cannot move to this image, as a message with a remedy. Empty if they can.

    past: long-term releases that the user allows skipping. absent: permanently lost members.
    """
    if not numbers_in(to.server):
        return ""
    known = [(member, member.release) for member in members if member.release and member.member not in absent]
    for member, release in known:
        if release.is_mariadb != to.is_mariadb:
            return (
                f"{image} is a different flavor than {member.member}'s server, {release}, and cannot open its"
                f" data; {UNTOUCHED}: revert database.flavor and database.image"
            )
        if to.is_older_than(member.served or release):
            return _downgrade_refusal(member, member.served or release, image, to)
    older = [release for _, release in known if release.is_older_than(to)]
    if not older:
        return ""
    oldest = min(older, key=lambda release: numbers_in(release.server))
    between = [_text(line) for line in skipped(oldest.line, to.line)] if to.is_mariadb else []
    if not_allowed := [line for line in between if line not in past]:
        return _skip_refusal(oldest, image, to, not_allowed[0], between)
    versioned = [member.versioned for member in members if member.versioned is not None]
    if oldest.line < OTHER_HISTORY <= to.line and (any(versioned) or not versioned):
        return _versioning_refusal(next(filter(None, versioned), ""), image)
    return "" if _has_begun(known, to) else _unhealthy_refusal(members, image, absent)


def skipped(begin: Line, end: Line) -> list[Line]:
    """Return the long-term releases strictly between two release series."""
    return [line for line in LONG_TERM if begin < line < end]


def _has_begun(known: Sequence[tuple[MemberRun, Release]], to: Release) -> bool:
    """Return whether this upgrade was interrupted. It must then go on with members down: it may be their fix.

    Moving to a release series that no member runs yet is a new upgrade.
    """
    releases = [release for _, release in known]
    return len({numbers_in(release.server) for release in releases}) > 1 and to.line in {
        release.line for release in releases
    }


def _downgrade_refusal(member: MemberRun, release: Release, image: str, to: Release) -> str:
    has = f"{image} is {to}, older than what {member.member} has run, {release}"
    if numbers_in(to.server) >= numbers_in(release.server):
        remedy = f"use an image whose Galera is {release.galera.partition('(')[0]} or newer"
    else:
        ran = "" if member.served else member.image
        remedy = f"set database.image to {ran or 'the one that ran'}, or to a newer one"
    return f"{has}, and a downgrade is not possible; {UNTOUCHED}: {remedy} ({PAGE})"


def _skip_refusal(oldest: Release, image: str, to: Release, first: str, between: Sequence[str]) -> str:
    repository, _, _ = image.rpartition(":") if ":" in image.rpartition("/")[2] else (image, "", "")
    return (
        f"{image} is MariaDB {_text(to.line)} and the members run {_text(oldest.line)}, which upstream does"
        f" not support in one cluster; {UNTOUCHED}: upgrade to {repository}:{first} first, or allow the step"
        f" with database.upgradePast: [{', '.join(map(repr, between))}] ({PAGE})"
    )


def _versioning_refusal(table: str, image: str) -> str:
    if not table:
        return (
            f"with {image}, tables WITH SYSTEM VERSIONING would evict members from the cluster, and no"
            f" member could be checked for them within 30 s; {UNTOUCHED}: revert database.image and run"
            f" `galera-swarm up`, which also applies a pending root password, then try again ({PAGE})"
        )
    return (
        f"{table} is a table WITH SYSTEM VERSIONING, which members before and after MariaDB 11.5 cannot"
        f" share: with {image} they would be evicted from the cluster; {UNTOUCHED}: stay on the current"
        " release, or remove the versioning first (ALTER TABLE … DROP SYSTEM VERSIONING, which deletes the"
        f" table's history; {PAGE})"
    )


def _unhealthy_refusal(members: Sequence[MemberRun], image: str, absent: Collection[str]) -> str:
    lacking = [
        f"{member.member} {member.lacks}"
        for member in members
        if member.lacks and member.member not in absent
    ]
    if not lacking:
        return ""
    return (
        f"{image} is an upgrade, which restarts every member, and {', '.join(lacking)}; {UNTOUCHED}: bring"
        " all of them back first (`galera-swarm status`), or list permanently lost members in"
        " database.absent"
    )


def _text(line: Line) -> str:
    return f"{line[0]}.{line[1]}"
