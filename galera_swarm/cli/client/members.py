"""Finds the Galera members of a deployed stack and queries their state, for `status` and the operations."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any, Literal

from galera_swarm.cli.client.consistency import Findings, findings_in
from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.outputs import Outputs
from providers.containers import NOT_RUNNING
from providers.galera.reports import Report, parse_report
from providers.galera.running_members import by_seniority
from providers.members.requests import TIMED_OUT, ask
from providers.ssh import Session, SshError, Target, connect

#: Seconds to connect to a server before its members count as unreachable.
SSH_SECONDS = 10.0
#: The state of a member whose query timed out, as on an overloaded server.
NO_ANSWER = "no answer"


@dataclass(frozen=True, kw_only=True)
class Member:
    """A member, and where it runs."""

    name: str
    service: str
    server: str
    target: Target


@dataclass(frozen=True, kw_only=True)
class Answer:
    """What a member reports.

    notes: the KEY=VALUE words that it sends to its peers, such as `epoch` (its start's ID) and `stalled`.
    facts: its wsrep status variables and what it does; "mute" is the error if its server does not answer.
    tables, ddl: as in services/supervisor/findings.py. findings: the inconsistency votes that it lost.
    failure: why there is no answer; empty if there is one.
    """

    notes: Mapping[str, str] = field(default_factory=dict)
    facts: Mapping[str, str] = field(default_factory=dict)
    tables: tuple[tuple[str, int, str, str], ...] = ()
    ddl: tuple[int, str] | None = None
    findings: Findings = field(default_factory=Findings)
    failure: str = ""
    is_running: bool = True
    timed_out: bool = False

    @property
    def state(self) -> str:
        """Return Galera's state where mariadbd answers, otherwise the member's phase; or "stalled"."""
        if not self.is_running:
            return "not running"
        if self.timed_out:
            return NO_ANSWER
        if self.failure:
            return "unknown"
        state = self.facts.get("wsrep_local_state_comment") or self.facts.get("phase") or "starting"
        return "stalled" if "stalled" in self.notes and state != "Donor/Desynced" else state

    @property
    def worked(self) -> str:
        """Return when a recovery, rollback, SST or shutdown last made progress; empty if none has."""
        return self.facts.get("worked", "").lstrip("0")

    @property
    def seniors(self) -> list[str]:
        """Return the members of its view, oldest first."""
        return by_seniority(self.facts.get("view_now", "").partition(" ")[2])

    def report(self, name: Literal["reason", "incident"]) -> Report | None:
        """Return why the member does not serve now, or its last incident."""
        return parse_report(line) if (line := self.facts.get(name)) else None

    @property
    def serves(self) -> bool:
        """Return whether it accepts queries. A donor does, since mariadb-backup does not block it."""
        is_primary = self.facts.get("wsrep_cluster_status") == "Primary"
        return is_primary and self.state in ("Synced", "Donor/Desynced")


def members_of(outputs: Outputs) -> list[Member]:
    """Return the members of the stack, in the order of its endpoints."""
    found = {
        name: Member(name=name, service=service, server=host.name, target=host.target())
        for host in hosts(outputs).values()
        for name, service in host.members.items()
    }
    return [
        found[endpoint["member"]]
        for endpoint in outputs["database"]["endpoints"]
        if endpoint["member"] in found
    ]


def query(session: Session | Host, service: str, *, with_tables: bool = False) -> Answer:
    """Query the member on this server. Raises SshError."""
    reply = ask(session, service, "status", with_tables=with_tables)
    if reply.failure:
        status = reply.exit_status
        return Answer(failure=reply.failure, is_running=status != NOT_RUNNING, timed_out=status in TIMED_OUT)
    return answer_in(reply.content)


def query_all(members: Sequence[Member]) -> list[Answer]:
    """Query all members in parallel. An unreachable server is an answer with a failure, not an error."""

    def ask_member(member: Member) -> Answer:
        try:
            with connect(member.target, deadline_seconds=SSH_SECONDS) as session:
                return query(session, member.service)
        except SshError as exc:
            return Answer(failure=f"its server does not answer: {exc}")

    with ThreadPoolExecutor(max_workers=max(1, len(members))) as pool:
        return list(pool.map(ask_member, members))


def answer_in(reply: Mapping[str, Any]) -> Answer:
    """Return the reply to the request `status`."""
    return Answer(
        notes=reply["answer"],
        facts=reply["facts"],
        tables=tuple(map(tuple, reply.get("tables", ()))),
        ddl=reply.get("ddl") and tuple(reply["ddl"]),
        findings=findings_in(reply),
    )


def is_writer(answer: Answer) -> bool:
    """Return whether the member has claimed the writer's role. Its age proves nothing; see `writer_of`."""
    return answer.serves and "writer" in answer.facts


def writer_of(answers: Mapping[str, Answer]) -> str | None:
    """Return the member that takes the writes; None when no member accepts queries.

    No member has claimed the role in a stack without load balancers, or during a handover. It is then the
    member that would claim it: the one that has been in the view for longest.
    """
    serving = [name for name, answer in answers.items() if answer.serves]
    if not serving:
        return None
    claiming = [name for name in serving if is_writer(answers[name])]
    seniors = answers[serving[0]].seniors
    return next(name for name in (*claiming, *seniors, *serving) if name in serving)
