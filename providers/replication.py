"""The replication agents' reports, and the resource that makes `up` wait until the source is accepted.

The source is an external server or another stack. An agent runs beside each member, but only one is active:
it checks the source, copies it, and then follows it. `status` and the cutover read the reports too.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, UpdateResult

from galera_swarm.services.replication.replication_agent.report import Report
from providers.arguments import ResourceOf, all_but, inputs_of
from providers.containers import NOT_RUNNING, require_container
from providers.patience import ANSWER_SECONDS, NotYet, Patience, size_text
from providers.ssh import Session, SshError, SshInputs, Target, connect
from providers.stateless import StatelessProvider, without_provider

#: The agent's command line in its container.
PROGRAM = "/opt/galera-swarm-replication/do"
#: `up` waits this long for the initial copy, which then continues in the background.
COPY_SECONDS = 300
#: An agent reports every second, unless a statement holds it up.
_STALE_SECONDS = 120


class ReplicationRefusedError(Exception):
    """The source cannot be replicated."""


@dataclass(frozen=True, kw_only=True)
class AgentReport(Report):
    """An agent's report, or state `absent` with the reason."""

    server: str

    @property
    def progress(self) -> str:
        """Return the progress of the initial copy."""
        sizes = f"{size_text(self.copied >> 10)} of about {size_text(max(self.total, self.copied) >> 10)}"
        return f"{sizes}, {self.table}" if self.table else sizes


def agent_name(member: str) -> str:
    """Return the service of the agent beside a member: `replication-1` is beside `galera-1`."""
    return f"replication-{member.rpartition('-')[2]}"


def ask_agent(session: Session, server: str, service: str) -> AgentReport:
    """Read an agent's latest report. Raises SshError."""
    file = "/run/galera-swarm-replication/report.json"
    done = session.run(
        f'{require_container(service)}; date +%s; docker exec "$c" cat {file}', timeout_seconds=15
    )
    if not done.ok:
        why = "is not running" if done.exit_status == NOT_RUNNING else "has not reported yet"
        return AgentReport(server=server, state="absent", problems=[f"the agent {why}"])
    now, _, text = done.stdout.partition("\n")
    found = json.loads(text)
    if (age := int(now) - found["at"]) > _STALE_SECONDS:
        return AgentReport(
            server=server, state="absent", problems=[f"the agent last reported {age:.0f} s ago"]
        )
    return AgentReport(
        server=server,
        **{field.name: found[field.name] for field in fields(AgentReport) if field.name in found},
    )


def reach_agent(target: Target, service: str, *, seconds: float, server: str = "") -> AgentReport:
    """Query the agent like `ask_agent`, in a new session.

    An unreachable server gives an `absent` report, not an error.
    """
    try:
        with connect(target, deadline_seconds=seconds) as session:
            return ask_agent(session, server or session.name, service)
    except SshError as exc:
        return AgentReport(server=server or str(target), state="absent", problems=[str(exc)])


def holders_report(reports: Sequence[AgentReport]) -> AgentReport:
    """Return the active agent's report, or an error report with each agent's reason if none is active."""
    for report in reports:
        if report.state not in ("idle", "absent"):
            return report
    reasons = [f"{report.server}: {problem}" for report in reports for problem in report.problems]
    return AgentReport(server="", state="error", problems=["no member is replicating", *reasons])


@dataclass(frozen=True, kw_only=True)
class ReplicationStartedArgs:
    """The inputs of the wait for replication.

    ssh: the members' servers, in order. members: their names. triggers: change when the agents restart.
    """

    ssh: Sequence[SshInputs]
    members: Sequence[str]
    triggers: Sequence[pulumi.Input[str]]


class ReplicationStartedProvider(StatelessProvider):
    """Waits for the agents, which check, copy and replicate on their own, also when `up` is not running."""

    INPUTS: ClassVar = inputs_of(ReplicationStartedArgs)
    COMPARED: ClassVar = all_but(INPUTS, "ssh", "members")

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Wait until the source is accepted. Raises ReplicationRefusedError with the source's problems."""
        _await_start(props, is_new=True)
        return CreateResult("replication", outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Act like `create`, but tolerate errors, so that a standby can change while its source is down."""
        _await_start(_news, is_new=False)
        return UpdateResult(outs=without_provider(_news))


class ReplicationStarted(ResourceOf[ReplicationStartedArgs], module="replication", name="ReplicationStarted"):
    """The source has passed its check, and is being copied or followed."""

    PROVIDER = ReplicationStartedProvider


def _await_start(props: Mapping[str, Any], *, is_new: bool) -> None:
    patience, checks, warned = Patience(ANSWER_SECONDS), set[float](), set[str]()
    agents = list(zip(map(Target.from_inputs, props["ssh"]), map(agent_name, props["members"]), strict=True))

    def poll() -> AgentReport | NotYet:
        report = holders_report([reach_agent(target, service, seconds=8) for target, service in agents])
        patience.track("progress", (report.state, report.copied))
        for warning in [warning for warning in report.warnings if warning not in warned]:
            patience.report("replication", f"warning: {warning}")
        warned.update(report.warnings)
        if report.state == "copying":
            return report if patience.elapsed > COPY_SECONDS else NotYet(f"copying: {report.progress}")
        if report.state == "refused":
            checks.add(report.checked)  # the first may be from before the source was corrected
            return report if len(checks) > 1 else NotYet("checking the source")
        is_pending = report.state == "checking" or not report.server
        return NotYet("; ".join(report.problems) or "checking the source") if is_pending else report

    def give_up(reason: str) -> AgentReport:
        return AgentReport(server="", state="refused", problems=[patience.stuck(reason)])

    report = patience.until(poll, who="replication", gives_up=give_up)
    if report.state == "refused" or (report.state == "error" and is_new):
        listed = "".join("\n  - " + problem.replace("\n", "\n    ") for problem in report.problems)
        message = f"the source cannot be replicated:{listed}\nCorrect this and run `galera-swarm up` again."
        raise ReplicationRefusedError(message)
    if report.state == "copying":
        patience.report(
            "replication", "the copy continues on the servers; `galera-swarm status` shows its progress"
        )
