"""Checks the health of etcd members. The NOSPACE alarm is reported separately, since the quorum holds."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from providers.etcd.control import etcdctl, member_list
from providers.etcd.errors import EtcdError
from providers.ssh import Session

#: What a full database means, and what helps.
FULL = (
    "the database is full (alarm NOSPACE) and rejects writes: run `galera-swarm etcd-defrag`, and if that is"
    " not enough, raise etcd.quotaMb, run `galera-swarm up`, and `galera-swarm etcd-defrag` again"
)
_ALARMS = "Active Alarm(s):"
_NOSPACE = "NOSPACE"


@dataclass(frozen=True, kw_only=True)
class Health:
    """The result of a health check.

    sick: the unhealthy members, with the reason. The NOSPACE alarm does not count here.

    is_full: that alarm is active. Members then keep their quorum and serve reads, so they can be restarted
    and defragmented one by one, but they reject writes.
    """

    sick: Mapping[str, str] = field(default_factory=dict)
    is_full: bool = False


def health(session: Session, service: str) -> Health:
    """Return the health of one member. Raises EtcdError if etcdctl's output cannot be parsed."""
    return _query(session, service)


def health_of_voters(session: Session, service: str) -> Health:
    """Return the health of all voters, queried through one member. Raises EtcdError like `health`.

    Learners are left out: they refuse health requests, and do not count for the quorum.
    """
    now = _query(session, service, "--cluster")
    view = member_list(session, service) if now.sick else None
    if view is None:
        return now
    learners = {url for member in view.members if member.is_learner for url in member.client_urls}
    return Health(
        sick={who: why for who, why in now.sick.items() if who not in learners}, is_full=now.is_full
    )


def _query(session: Session, service: str, *words: str) -> Health:
    """Query the health.

    etcdctl exits with 1 while any alarm is active, so its output decides, not its exit status.
    """
    done = etcdctl(session, service, "endpoint", "health", *words, "--write-out=json")
    if not done.stdout.strip():
        return Health(sick={service: done.reason()})
    found = parse_health(done.stdout)
    if not done.ok and not found.sick and not found.is_full:
        return Health(sick={service: done.reason()})
    return found


def parse_health(text: str) -> Health:
    """Parse the output of `endpoint health --write-out=json`. Raises EtcdError for anything else."""
    try:
        entries: Any = json.loads(text)
    except ValueError:
        entries = None
    if not isinstance(entries, list) or not all(isinstance(entry, dict) for entry in entries) or not entries:
        message = f"etcdctl did not return the health of endpoints: {text[:200]!r}"
        raise EtcdError(message)
    sick, is_full = {}, False
    for entry in entries:
        error = str(entry.get("error") or ("" if entry.get("health") else "not healthy"))
        full = _is_full(error)
        is_full = is_full or full
        if error and not full:
            sick[str(entry.get("endpoint") or "?")] = error
    return Health(sick=sick, is_full=is_full)


def _is_full(error: str) -> bool:
    """Return whether the error consists only of NOSPACE alarms."""
    if not error.startswith(_ALARMS):
        return False
    return set(error.removeprefix(_ALARMS).split()) == {_NOSPACE}
