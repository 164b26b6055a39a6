"""A program that takes `STACK DEVICE [--now]`, and prints the status that ends `up`, as JSON.

`up` runs this as a child process. DEVICE describes its terminal, in JSON. Without `--now`, this waits for
members that are about to be Synced, and for their addresses to serve.
"""

import gc
import json
import sys
from contextlib import suppress

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.status import backup, checks
from galera_swarm.cli.status.overview import overview
from galera_swarm.cli.status.problems import Problem, assess
from galera_swarm.cli.status.report import MEMBERS, Report, collect
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.show import rendered, settled
from galera_swarm.cli.status.verdict import state, verdict
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.terminal.device import Device
from galera_swarm.workstation.terminal.fitting import fit
from providers.members.requests import QUERY_SECONDS, in_member
from providers.ssh import SshError

_ASK = "/opt/galera-swarm-backup/do ask foreign"


def refusals(report: Report) -> list[str]:
    """Return what keeps clients from writing or connecting although the members may be Synced."""
    now, found = report.now, []
    if now.checked and now.checked.blockage:
        found.append(f"writes do not commit: {checks.cause(now.checked.blockage)}")
    failed = (probe.address for probe in now.probes if probe.problem and probe.source not in now.silent)
    if addresses := ", ".join(dict.fromkeys(failed)):
        found.append(f"clients are not served at {addresses}")
    return found


def missing(report: Report) -> list[str]:
    """Return the lasting faults that make `up` incomplete. A late backup, for example, is transient."""
    found = refusals(report)
    if any(findings.differences for findings in report.now.findings.values()):
        found.append(f"the members differ; run `galera-swarm check-consistency --stack {report.stack}`")
    if reason := _foreign_repository(report):
        found.append(f"no backups are taken: {reason}")
    return found


def _foreign_repository(report: Report) -> str:
    """Return why the backup repository belongs to another stack; empty if it does not.

    An agent is asked directly, since its health report may still describe the previous repository.
    A repository that cannot be read may not have been created yet; `status` reports it once that lasts.
    """
    rows = dict(zip(VIEWS, report.now.shown, strict=False)).get(backup.VIEW, ())
    full, _, log, *_ = backup.summary(rows)
    is_writing = log.state == "good" and not log.trouble and not full.trouble
    server = next((row.server for row in rows if not row.fault), None)
    if is_writing or server is None:
        return ""
    with suppress(SshError):
        host, service = hosts(report.outputs)[server], backup.agents(report.outputs)[server]
        return printable(in_member(host, service, _ASK, seconds=QUERY_SECONDS).stdout.strip())
    return ""


def screens(report: Report, device: Device) -> dict[str, str]:
    """Return the texts of `Verdict` in operations/deploy/status_check.py.

    In a terminal no warning is left out.
    """
    if not device.is_terminal:
        return {"screen": rendered(report, device)}
    found, heading = assess(report), state(report)
    ending = verdict(report.stack, heading, found.problems, len(found.warnings))
    failed = Problem("`up` has not finished: see its message above.", command="up")
    after_error = verdict(report.stack, heading, found.problems or [failed], 0)
    return {
        "screen": "\n".join(fit(overview(report, found), device, sys.maxsize)),
        "ending": "\n".join(["", *fit(ending, device, device.rows - 6)]),
        "after_error": "\n".join(["", *fit(after_error, device, device.rows // 2)]),
    }


def main(stack: str, device: Device, *, waits: bool) -> None:
    try:
        deployed = DeployedStack(stack)
        report = settled(deployed, awaited=refusals) if waits else collect(deployed)
    except ToolError as exc:
        sys.exit(str(exc))
    outcome = {"are_synced": MEMBERS not in report.problems, "missing": missing(report)}
    print(json.dumps({**screens(report, device), **outcome}))
    gc.freeze()  # skips the garbage collection at exit, 0.2 s


if __name__ == "__main__":
    main(sys.argv[1], Device(*json.loads(sys.argv[2])), waits="--now" not in sys.argv[3:])
