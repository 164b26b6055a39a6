"""An agent's settings from its environment (components/replication.py), and its paths."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT

from .server import Login


@dataclass(frozen=True, kw_only=True)
class Config:
    """A replication agent's settings. name: its member's. member, source: the logins to both sides.

    databases: those to replicate; empty for all. declared: the accounts of `database.users`. domain: the
    `wsrep_gtid_domain_id` in the members' option file. members: the names of all configured members.
    has_one_writer: all members but the writer stay read-only.
    """

    name: str
    member: Login
    source: Login
    databases: Sequence[str] = ()
    declared: Sequence[str] = ()
    domain: int | None = None
    members: Sequence[str] = ()
    has_one_writer: bool = False
    run_dir: Path = Path("/run/galera-swarm-replication")
    metrics_dir: Path = Path("/run/backup-figures")


def read_config(environ: Mapping[str, str]) -> Config:
    """Builds the Config from the container's environment and its one secret."""
    given = json.loads(Path("/run/secrets/replication").read_text())
    name = environ["GALERA_MEMBER"]
    host = environ.get("REPLICATION_MEMBER_HOST", name)
    return Config(
        name=name,
        member=Login(hosts=[host], port=EXTRA_PORT, user=AGENT_USER, **given["member"]),
        source=Login(**given["source"]),
        databases=given["databases"],
        declared=given["declared"],
        domain=given["domain"],
        members=given["members"],
        has_one_writer=given["has_one_writer"],
    )
