"""Turns a stack's status into the problems that `status`, `up` and `doctor` list in a terminal. No I/O.

Each cause is listed once, with its consequences and advice. Failed servers, members and services come first.
The other problems are the red paragraphs of the full screen for `rest`, the report without their symptoms.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from galera_swarm.cli.client.server_findings import Fault, Remedy
from galera_swarm.cli.status import checks
from galera_swarm.cli.status.cluster import faults
from galera_swarm.cli.status.consequences import Failures, consequences, failures_of, without
from galera_swarm.cli.status.faults import stack_faults
from galera_swarm.cli.status.report import SWARM, Report
from galera_swarm.cli.status.screen import paragraphs
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.terminal.device import Text

_LOST = "docs/runbooks/servers.md#a-server-is-lost"
_NOT_CHECKED = "docs/runbooks/cluster.md#the-cluster-is-not-checked"
_MEMBER_DOWN = "docs/runbooks/cluster.md#a-member-is-down-or-parked"
#: The command to suggest for each name in `Report.problems`. None of them can lose data.
_COMMANDS = {
    "addresses": "doctor",
    "backup": "backups",
    "certificates": "up",
    "clocks": "doctor",
    "consistency": "check-consistency",
    "loadBalancer": "doctor",
    SWARM: "doctor",
}
EVERYTHING = "status --all"


@dataclass(frozen=True)
class Problem:
    """One cause.

    details: lines with its consequences and the advice. command: what to run next, without `galera-swarm`.

    evidence: lines that are shown only if there is room.
    """

    cause: str
    details: Sequence[str] = ()
    command: str = EVERYTHING
    evidence: Sequence[str] = ()


@dataclass(frozen=True)
class Assessment:
    """The stack's problems and warnings.

    problems: the gravest first; none if the stack is healthy. warnings: paragraphs.

    rest: the report without the consequences. servers: those that a problem names.
    """

    problems: Sequence[Problem]
    warnings: Sequence[str]
    rest: Report
    servers: Collection[str]


def assess(report: Report) -> Assessment:
    """Return every problem of the report, each cause once."""
    now = report.now
    findings = (
        [finding for finding in now.diagnosis.findings() if not finding.is_warning] if now.diagnosis else []
    )
    failures = failures_of(report, findings)
    rest = without(report, failures)
    causes = [
        *_silent_servers(report),
        *(_of_server(finding) for finding in findings if finding.stops_containers),
        *_absent_members(failures),
        *_stopped_services(failures),
    ]
    if causes and (results := "; ".join(consequences(report, rest, failures))):
        if len(causes) == 1:
            details = [f"As a result: {results}.", *causes[0].details]
        else:
            details = [*causes[-1].details, f"As a result of problems 1 to {len(causes)}: {results}."]
        causes[-1] = replace(causes[-1], details=details)
    others = {name: texts for name, texts in stack_faults(rest.now).items() if name != "servers"}
    texts = list(paragraphs(rest, others))
    problems = [
        *causes,
        *_others(rest, [text for text in texts if text.style == "red"]),
        *(_of_server(finding) for finding in findings if not finding.stops_containers),
    ]
    shown = [(view, rows) for view, rows in zip(VIEWS, rest.now.shown, strict=False) if rows]
    warnings = [f"{view.title}: {text}" for view, rows in shown for text in view.warnings(rows)]
    warnings += [*(text.strip("\n") for text in texts if text.style == "yellow"), *now.upkeep]
    # The verdict agrees with the exit status.
    if not report.problems:
        problems, warnings = [], [*(problem.cause for problem in problems), *warnings]
    elif not problems:
        problems = [Problem(f"These checks fail: {', '.join(report.problems)}.")]
    named = {*failures.servers, *(finding.server for finding in findings)}
    return Assessment(problems, list(dict.fromkeys(warnings)), rest, named)


def _silent_servers(report: Report) -> Iterator[Problem]:
    """Yield one problem for all unreachable servers, since they often share a cause."""
    now = report.now
    if not (names := list(now.silent)):
        return
    ids = {host.get("nodeId") for host in report.outputs["access"]["hosts"] if host["hostname"] in names}
    ready = [node for node in now.nodes if node.get("ID") in ids and node.get("Status") == "Ready"]
    if len(ready) == len(names) and any(member.size == str(len(now.members)) for member in now.serving):
        advice = "The swarm and the cluster are complete, so only SSH may be at fault."
    else:
        advice = f"Check power and network, then see {_LOST}"
    subject = f"Server {names[0]} does" if len(names) == 1 else f"Servers {', '.join(names)} do"
    first, *others = now.silent.values()
    yield Problem(f"{subject} not answer.", [first, advice], "doctor", others)


def _of_server(fault: Fault) -> Problem:
    command = "up" if fault.remedy.is_repaired_by_up else "doctor"
    return Problem(printable(f"{fault.server}: {fault.text}."), [fault.fix], command)


def _absent_members(failures: Failures) -> Iterator[Problem]:
    for state in dict.fromkeys(member.state for member in failures.members):
        same = [member for member in failures.members if member.state == state]
        names = [member.member for member in same]
        reasons = [
            f"{member.member}: {member.reason.text} ({member.reason.code})"
            for member in same
            if member.reason
        ]
        reasons += [failures.services[name] for name in names if name in failures.services]
        logs = [(member.member, member.evidence[-3:]) for member in same if member.evidence]
        yield Problem(
            f"{', '.join(names)} {'is' if len(names) == 1 else 'are'} not Synced: {state}.",
            [*reasons, f"See {_MEMBER_DOWN}"],
            _command(reasons, f"logs {names[0]}"),
            [line for name, log in logs for line in (f"{name} last logged:", *(f"  {line}" for line in log))],
        )


def _stopped_services(failures: Failures) -> Iterator[Problem]:
    for name, text in failures.services.items():
        if all(name != member.member for member in failures.members):
            cause, stop, advice = text.partition(". ")
            yield Problem(cause + stop.strip(), [advice], _command([advice], f"logs {name}"))


def _others(rest: Report, texts: Sequence[Text]) -> Iterator[Problem]:
    """Yield what no failed server, member or service explains. All share the command for the gravest."""
    command = next((_COMMANDS[name] for name in rest.problems if name in _COMMANDS), EVERYTHING)
    if wrong := list(faults(rest.outputs.get("database", {}), rest.now.members)):
        yield Problem(f"The members do not form the stack's one cluster: {', '.join(wrong)}.")
    shown = zip(VIEWS, rest.now.shown, strict=False)
    failing = [f"{v.title}: {v.brief(rest.outputs, rows)}" for v, rows in shown if rows and v.fails(rows)]
    for text in (*texts, *failing):
        cause, *details = text.strip("\n").split("\n")
        yield Problem(cause, [line.removeprefix("  ") for line in details], _command([text], command))
    if checks.lapse(rest.now.checked) and all(member.state == "Synced" for member in rest.now.members):
        yield Problem("The members are not being compared.", [f"See {_NOT_CHECKED}"])


def _command(advice: Sequence[str], otherwise: str) -> str:
    return "up" if any(Remedy.UP.value in text for text in advice) else otherwise
