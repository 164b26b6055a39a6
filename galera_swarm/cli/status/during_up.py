"""Says when the database stops accepting writes, and when it resumes.

`up` runs this as a child process from its first change on. It ends when its stdin does.
"""

import select
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.members import SSH_SECONDS, Answer, query
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.status import checks
from galera_swarm.services.checks.checks_agent.report import Report
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.terminal.device import device_of
from providers.ssh import SshError, connect

_PAUSE_SECONDS = 5


def news(outputs: Outputs, goes_on: Callable[[], bool]) -> Iterator[str]:
    """Poll while `goes_on`, and yield a line whenever writes begin to fail or work again."""
    reported = ""
    while goes_on():
        reason = _why_writes_fail(outputs)
        if reason is not None and reason != reported:
            reported = reason
            yield (
                f"The database does NOT accept writes: {reason}"
                if reason
                else "The database accepts writes again"
            )


def _why_writes_fail(outputs: Outputs) -> str | None:
    """Return the reason; empty if writes work, and None if the answers do not show it."""
    servers = hosts(outputs).values()
    with ThreadPoolExecutor(max_workers=len(servers) or 1) as pool:
        found = list(pool.map(lambda host: _ask(host, outputs), servers))
    members = [answer for answers, _ in found for answer in answers]
    if not any(member.serves for member in members):
        unknown = sum(bool(member.failure) and member.is_running for member in members)
        return (
            None if unknown == len(members) else f"no member{' that answers' * bool(unknown)} serves clients"
        )
    report = checks.newest([report for _, report in found])
    if report.blockage and report.blockage.cause == "read_only is set" and report.size > 1:
        return None  # until `up` replaces it, an agent of 0.7.0 or earlier reports every handover like this
    if report.blockage:
        return checks.cause(report.blockage)
    return None if report.blind and "checks" in outputs else ""


def _ask(host: Host, outputs: Outputs) -> tuple[list[Answer], Report | None]:
    try:
        with connect(host.target(), deadline_seconds=SSH_SECONDS) as session:
            report = checks.ask_checks(session, outputs["checks"]["service"]) if "checks" in outputs else None
            return [query(session, service) for service in host.members.values()], report
    except SshError as exc:
        return [Answer(failure=str(exc)) for _ in host.members], None


def main(stack: str) -> None:
    """Print the news over the live line of `up`. A stack without outputs has no database yet."""
    clear = "\r\033[K" * device_of().can_redraw
    with suppress(ToolError):
        outputs = DeployedStack(stack).outputs()
        for line in news(outputs, lambda: not select.select([sys.stdin], [], [], _PAUSE_SECONDS)[0]):
            print(f"{clear}  {line}", flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
