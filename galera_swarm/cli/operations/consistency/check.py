"""Implements `galera-swarm check-consistency`, which compares the members' schemas, accounts and rows."""

import functools
import sys
from collections.abc import Mapping
from contextlib import ExitStack

from galera_swarm.cli.client.member_sql import member_sql
from galera_swarm.cli.client.members import SSH_SECONDS, Answer, members_of, query_all, writer_of
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.consistency.comparison import Comparison, Connect
from galera_swarm.cli.operations.consistency.report import report
from galera_swarm.cli.operations.errors import OperationError
from providers.ssh import connect

EQUAL, INCOMPLETE, DIFFERENT = 0, 1, 2


def check_consistency(outputs: Outputs, password: str, stack: str) -> int:
    """Compare and print; returns the exit status. Raises OperationError, GaleraError or SshError."""
    members = members_of(outputs)
    answers = dict(zip((member.name for member in members), query_all(members), strict=True))
    names = comparable(answers)
    if len(members) == 1:
        print(f"{names[0]} is the only member; there is nothing to compare.")
        return EQUAL
    by_name = {member.name: member for member in members}
    with ExitStack() as servers:
        sessions: dict[str, Connect] = {}
        for name in names:
            server = servers.enter_context(connect(by_name[name].target, deadline_seconds=SSH_SECONDS))
            sessions[name] = functools.partial(
                member_sql, server, outputs, name, password, for_scripts=True, writes=True
            )
        comparison = Comparison(sessions, lambda text: print(text, file=sys.stderr))
        verdict = comparison.run()
    print("\n".join(report(verdict, sorted(names), comparison.position, stack, writer_of(answers))))
    left_out = [name for name in answers if name not in names]
    for name in left_out:
        why = answers[name].failure or answers[name].state
        print(f"Not compared: {name} ({why}); see `galera-swarm status`")
    if verdict.different:
        return DIFFERENT
    return INCOMPLETE if left_out or verdict.undecided else EQUAL


def comparable(answers: Mapping[str, Answer]) -> list[str]:
    """Return the members that serve, Synced ones first. Raises OperationError if they cannot be compared."""
    names = sorted(
        (name for name in answers if answers[name].serves), key=lambda n: answers[n].state != "Synced"
    )
    if len(names) < min(2, len(answers)):
        message = f"only {len(names)} of {len(answers)} members accept queries; see `galera-swarm status`"
        raise OperationError(message)
    versions = {answers[name].facts.get("version", "") for name in names}
    if not all("MariaDB" in version for version in versions):
        message = "this check needs MariaDB; on Percona XtraDB Cluster use pt-table-checksum"
        raise OperationError(message)
    releases = sorted({version.partition("-")[0] for version in versions})
    if len(releases) > 1:
        message = (
            f"the members run different releases ({', '.join(releases)}), which describe the same schema"
            " differently; finish the upgrade with `galera-swarm up` first"
        )
        raise OperationError(message)
    return names
