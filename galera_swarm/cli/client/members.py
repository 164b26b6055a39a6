"""Finds the Galera members of a deployed stack and queries their state, for `status` and the operations."""

import json
import shlex
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any, Literal

from galera_swarm.cli.client import older_members
from galera_swarm.cli.client.consistency import Findings, findings_in
from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.outputs import Outputs
from providers.containers import NOT_RUNNING, require_container
from providers.galera.reports import Report, parse_report
from providers.galera.running_members import by_seniority
from providers.ssh import Completed, Session, SshError, Target, connect

#: This passes a request to the supervisor (services/supervisor/control). Our marker precedes its reply.
_ASK, _MARKER = "/opt/galera-swarm/ask", "JSON\n"
#: Seconds to connect to a server before its members count as unreachable.
SSH_SECONDS = 10.0
#: Seconds for a member to answer. A hanging mariadbd takes four of them.
QUERY_SECONDS = 25
#: The state of a member whose query timed out, as on an overloaded server.
NO_ANSWER = "no answer"
#: The exit statuses of `timeout`, after SIGTERM and after SIGKILL.
_TIMED_OUT = (124, 137)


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


@dataclass(frozen=True, kw_only=True)
class Reply:
    """failure: why the request was refused or got no reply; empty otherwise. exit_status: of the command."""

    content: Mapping[str, Any] = field(default_factory=dict)
    failure: str = ""
    exit_status: int = 0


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


def in_member(session: Session | Host, service: str, script: str, *, seconds: int) -> Completed:
    """Run a bash script in the member's container. It travels through stdin, so it may hold a secret."""
    command = (
        f"{require_container(service)}; "
        'case $(docker inspect -f "{{.State.Paused}}" "$c") in true) '
        f'echo "its container is paused" >&2; exit {NOT_RUNNING};; esac; '
        f'exec timeout -k 2 {seconds} docker exec -i "$c" bash -s'
    )
    return session.run(command, stdin=script, timeout_seconds=seconds + 15.0)


def failure_of(done: Completed) -> str:
    """Return why `in_member` failed; empty if it did not."""
    if done.exit_status in _TIMED_OUT:  # its output is unfinished, and may hold password hashes
        return done.stderr.strip() or f"it timed out or was killed (exit status {done.exit_status})"
    return "" if done.ok else done.stderr.strip() or done.reason()


def ask(session: Session | Host, service: str, request: str, *, seconds: int, **arguments: object) -> Reply:
    """Send a request to the member on this server. It may hold a secret. Raises SshError."""
    line = shlex.quote(json.dumps({"request": request, **arguments}))
    script = f"[[ ! -x {_ASK} ]] || {{ echo {_MARKER} echo {line} | {_ASK}; exit; }}\n"
    done = in_member(
        session, service, f"{script}{older_members.script_for(request, arguments)}\n", seconds=seconds
    )
    if not done.ok:
        return Reply(failure=failure_of(done), exit_status=done.exit_status)
    if not done.stdout.startswith(_MARKER):
        return Reply(content=older_members.reply_in(request, done.stdout))
    try:
        content = json.loads(done.stdout.removeprefix(_MARKER))
    except ValueError:
        return Reply(failure="its supervisor did not reply")
    return Reply(content=content, failure=content.get("error", ""))


def query(session: Session | Host, service: str, *, with_tables: bool = False) -> Answer:
    """Query the member on this server. Raises SshError."""
    reply = ask(session, service, "status", seconds=QUERY_SECONDS, with_tables=with_tables)
    if reply.failure:
        status = reply.exit_status
        return Answer(failure=reply.failure, is_running=status != NOT_RUNNING, timed_out=status in _TIMED_OUT)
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
