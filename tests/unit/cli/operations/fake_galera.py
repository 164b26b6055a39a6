"""Fake Galera members: their recovery state, and servers that report it."""

import dataclasses
import json
import shlex
from typing import Any

from galera_swarm.cli.client.members import Answer, Member, answer_in
from galera_swarm.cli.operations.galera.evidence import Evidence
from providers.members.older import reply_in
from providers.ssh import Completed, Session, Target

UUID, OTHER = "5d0c1f3e-aaaa-4bbb-8ccc-0123456789ab", "77777777-aaaa-4bbb-8ccc-0123456789ab"
ALL = ("galera-1", "galera-2", "galera-3")


def member(number: int, phase: str = "nonprimary", seqno: int | None = 10, **more: Any) -> Evidence:
    evidence = Evidence(
        member=f"galera-{number}",
        server=f"db-{number}",
        phase=phase,
        uuid="" if phase == "unreachable" else UUID,
        seqno=None if phase == "unreachable" else seqno,
        view_seqno=4,
        view=ALL,
    )
    return dataclasses.replace(evidence, **more)


SILENT = {"phase": "unreachable", "why": "its server does not answer"}


MEMBER = Member(
    name="galera-1",
    service="galera-1",
    server="db-1",
    target=Target(host="10.140.0.10", host_key=None, private_key="key"),
)
NOTES = (
    "answer member=galera-1 epoch=aa phase={phase} data={data} uuid={uuid} seqno={seqno} safe=- permit=no"
    f" discard=- consent=- view_uuid={UUID} view_seqno=4 view={','.join(ALL)} lineage=- vote=- voted=-\n"
)
RUNS = NOTES.format(phase="nonprimary", data="unknown", uuid=UUID, seqno="-")
WAS = NOTES.format(phase="primary", data="unknown", uuid=UUID, seqno="-")
PARKED = NOTES.format(phase="parked", data="position", uuid=UUID, seqno="77")
NOT_PRIMARY = "wsrep_cluster_status=non-Primary\nwsrep_last_committed=12\n"


class FakeServer(Session):
    """A server that returns these answers in turn, and records what it receives."""

    def __init__(self, *answers: Completed) -> None:
        self.name, self._answers, self.sent = "db-1", list(answers), list[str]()
        self.commands: list[str] = []

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        self.commands.append(command)
        self.sent.append(stdin or "")
        return self._answers.pop(0) if len(self._answers) > 1 else self._answers[0]

    @property
    def requests(self) -> list[dict[str, Any]]:
        """Return what a supervisor would have received."""
        return [json.loads(shlex.split(text.split("\n")[1])[1]) for text in self.sent]

    @property
    def promotions(self) -> int:
        return sum(request["request"] == "promote" for request in self.requests)


def completed(text: str, status: int = 0, error: str = "") -> Completed:
    return Completed(exit_status=status, stdout=text, stderr=error)


def replied(**content: object) -> Completed:
    """Return the output of a member that has a supervisor; `completed` is that of an older one."""
    return completed(f"JSON\n{json.dumps(content)}\n")


def answer_of(lines: str) -> Answer:
    """Return the answer with these notes and facts, which are written as an older member prints them."""
    return answer_in(reply_in("status", lines))


OUTPUTS = {
    "access": {
        "keyFile": "key",
        "hosts": [
            {
                "hostname": "db-1",
                "address": "10.140.0.10",
                "hostKey": "k k",
                "members": [{"member": "galera-1", "service": "galera-1"}],
            }
        ],
    },
    "database": {"endpoints": [{"member": "galera-1", "host": "10.141.0.10", "port": 3306}]},
}
