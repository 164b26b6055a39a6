"""`status` names the cause when a member does not serve."""

from dataclasses import replace
from typing import cast

import pytest

from galera_swarm.cli.client.server_survey import parse_survey
from galera_swarm.cli.status.cluster import is_whole
from galera_swarm.cli.status.live import MemberNow, StackNow, _ask_member
from galera_swarm.cli.status.report import Report
from providers.ssh import Completed, Session

SYNCED = (
    "wsrep_local_state_comment=Synced\nwsrep_cluster_status=Primary\nwsrep_cluster_size=1\n"
    "wsrep_cluster_state_uuid=u\n"
)
FULL = "its disk is full [v1 disk-full]"


class FakeServer:
    """Answers the member's query with this text, or has no container; also reports its free disk space."""

    def __init__(self, answer: str | None, free_kib: int = 10**6) -> None:
        self._answer, self.survey = answer, parse_survey(f"data={free_kib} 9000000 0 0 /d\ntime=")

    def run(self, command: str, **_: object) -> Completed:
        if "bash -s" in command:
            return Completed(
                exit_status=3 if self._answer is None else 0, stdout=self._answer or "", stderr=""
            )
        return Completed(exit_status=0, stdout="", stderr="")


def asked(server: FakeServer) -> MemberNow:
    return _ask_member(cast("Session", server), server.survey, "db-1", "galera-1", "galera-1")


@pytest.mark.parametrize(
    ("server", "state", "code"),
    [
        (FakeServer(f"answer stalled=disk-full\nreason={FULL}\n{SYNCED}"), "stalled", "disk-full"),
        (FakeServer(f"answer phase=parked\nphase=parked\nreason={FULL}\n"), "parked", "disk-full"),
        (FakeServer(None, free_kib=12), "not running", "disk-full"),
        (FakeServer(None), "not running", None),
        (FakeServer("answer phase=parked\nphase=parked\nreason=\nincident=\n"), "parked", None),
    ],
    ids=["stalled", "parked", "no container on a full disk", "no container", "a member without codes"],
)
def test_a_member_that_does_not_serve(server: FakeServer, state: str, code: str | None) -> None:
    member = asked(server)
    assert (member.state, member.reason and member.reason.code) == (state, code)
    assert not is_whole({}, [member])


def test_a_stall_that_is_over_is_shown_and_no_failure() -> None:
    member = asked(FakeServer(f"answer phase=primary\nreason=a [v1 joining]\nincident={FULL}\n{SYNCED}"))
    assert member.reason is None
    assert member.incident is not None
    assert member.incident.code == "disk-full"
    assert is_whole({}, [member])


def test_the_statement_that_has_blocked_writes_for_longest_is_named() -> None:
    lines = ("ddl=7\tALTER TABLE t FORCE\n", "ddl=9\tALTER TABLE `\x1b[2J` FORCE\n", "")
    members = tuple(asked(FakeServer(f"answer phase=primary\n{SYNCED}{line}")) for line in lines)
    now = StackNow(answering=frozenset(), nodes=(), services=(), members=members)
    assert "for 9 s, on galera-1:\n  ALTER TABLE `\\x1b[2J` FORCE\n" in str(now.schema_change)
    report = Report(stack="dev", outputs={}, now=now)
    assert "schemaChange" in report.problems
    assert "schemaChange" not in replace(report, now=replace(now, members=members[2:])).problems
