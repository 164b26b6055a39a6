"""The steps of `galera-swarm drill`, most of which inject a failure into a running stack.

During each, a client writes numbered rows, which the `Ledger` records. Afterwards every member must have
them.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.readiness import Readiness
from galera_swarm.cli.operations.backup.agents import agents_of
from galera_swarm.cli.operations.backup.extract import Request, extract, job_name
from galera_swarm.cli.operations.backup.target import planned
from galera_swarm.cli.operations.consistency.check import DIFFERENT, EQUAL, check_consistency
from galera_swarm.cli.operations.drill.access import Access, Client
from galera_swarm.cli.operations.drill.crash import NotCarriedOutError, crash
from galera_swarm.cli.operations.drill.ledger import Ledger, rows_on
from galera_swarm.cli.operations.drill.plan import Step
from galera_swarm.cli.operations.drill.report import FAILED, INCOMPLETE, PASSED, SLOW, Outcome
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.patch.rolling import SETTLE_SECONDS, await_ready
from galera_swarm.cli.operations.patch.server import Server
from galera_swarm.workstation.progress import duration
from providers.galera.errors import GaleraError
from providers.galera.sql import rows
from providers.patience import DATA_SECONDS, Patience
from providers.ssh import SshError

ERRORS = (OperationError, GaleraError, SshError)


@dataclass(kw_only=True)
class Steps:
    """Runs the steps.

    `database` is the drill's own, with the table `entries`. `readiness` checks the stack's health.
    """

    stack: str
    access: Access
    database: str
    readiness: Callable[[], Readiness]
    ledger: Ledger = field(default_factory=Ledger)
    _restored: set[int] | None = None  # the rows that the restored table must have
    _is_restoring: bool = False

    @property
    def request(self) -> Request:
        """Return the request of the partial restore."""
        return Request(into=f"{self.database}_restored", database="", tables=[(self.database, "dropped")])

    def run(self, step: Step) -> Outcome:
        """Run one step.

        An error before the failure is injected proves nothing; a later one is the stack's failure.
        """
        outcome = Outcome(step=step.name, result=INCOMPLETE, detail="", target=step.target)
        try:
            holder = await_ready(self.readiness, SETTLE_SECONDS).virtual_ip
            with (
                Client(self.access, holder) as client,
                self.ledger.writing(f"{self.database}.entries", client.connect),
            ):
                self.ledger.await_writes()
                self.ledger.longest_pause_seconds = 0.0
                outcome = replace(outcome, result=FAILED)
                detail = self._act(step.name, client)
                self.ledger.await_writes()
            pause = round(self.ledger.longest_pause_seconds, 1)
            outcome = replace(outcome, detail=detail, pause=None if client.was_cut_off else pause)
            return self._judged(outcome)
        except ERRORS as exc:
            # The waits report a server that stays away. Any other SSH error may be the workstation's.
            result = INCOMPLETE if isinstance(exc, NotCarriedOutError | SshError) else outcome.result
            return replace(outcome, result=result, detail=" ".join(str(exc).split()))

    def _act(self, name: str, client: Client) -> str:
        """Carry out the step, and return its description for the table."""
        members = list(self.access.members)
        if client.member not in members:
            message = f"{client.address} leads to {client.member}, which is not a member of this stack"
            raise NotCarriedOutError(message)
        actions: dict[str, Callable[[], str]] = {
            "kill-reader": lambda: self._kill(
                [member for member in members if member != client.member][-1:], client
            ),
            "kill-writer": lambda: self._kill([client.member], client),
            "kill-all": lambda: self._kill(members, client),
            "reboot": lambda: self._reboot(client),
            "restore-table": lambda: self._restore(client.member),
            "compare": self._compare,
        }
        return actions[name]()

    def _judged(self, outcome: Outcome) -> Outcome:
        """Return the outcome with its result.

        The rows of earlier steps count too, since a later crash could still lose them.
        """
        expected = {"entries": set(self.ledger.acknowledged)}
        if self._restored is not None:
            expected["dropped"], self._restored = self._restored, None
        missing: dict[str, set[tuple[str, int]]] = {}
        for member in self.access.members:
            with self.access.sql_on(member) as connection:
                missing[member] = {
                    (table, number)
                    for table, numbers in expected.items()
                    for number in numbers - rows_on(connection, f"{self.database}.{table}")
                }
        lost = len(set().union(*missing.values()))
        outcome = replace(outcome, rows=sum(map(len, expected.values())), lost=lost)
        if lost:
            where = ", ".join(f"{len(gone)} on {member}" for member, gone in missing.items() if gone)
            return replace(outcome, result=FAILED, detail=f"{outcome.detail}; rows are missing: {where}")
        if outcome.pause is None:
            return replace(
                outcome, result=PASSED, detail=f"{outcome.detail}; SSH broke, so the pause is unknown"
            )
        return replace(outcome, result=SLOW if outcome.target and outcome.pause > outcome.target else PASSED)

    def _await_recovery(self) -> None:
        # Writes first: polling the status would load the servers while the pause is measured.
        self.ledger.await_writes(seconds=DATA_SECONDS)
        await_ready(self.readiness, DATA_SECONDS)

    def _require_refusal(self, since: int, subject: str) -> None:
        if len(self.ledger.refusals) == since:
            message = f"the client's connection did not break, so it did not go through {subject}"
            raise NotCarriedOutError(message)

    def _kill(self, names: list[str], client: Client) -> str:
        is_hit, refusals = client.member in names, len(self.ledger.refusals)
        with self.access.victims(names) as victims:
            took = crash(victims, self._await_recovery)
        if is_hit:
            self._require_refusal(refusals, " or ".join(names))
        killed = names[0] if len(names) == 1 else f"{len(names)} members"
        return f"killed {killed} under writes to {client.address}; healthy after {duration(took)}"

    def _reboot(self, client: Client) -> str:
        if not (holder := self.readiness().virtual_ip):
            message = "no server holds the virtual IP"
            raise NotCarriedOutError(message)
        refusals, begun = len(self.ledger.refusals), time.monotonic()
        Server(hosts(self.access.outputs)[holder]).reboot()
        self._await_recovery()
        self._require_refusal(refusals, holder)
        took = duration(time.monotonic() - begun)
        return f"rebooted {holder} under writes to {client.address}; healthy after {took}"

    def _restore(self, member: str) -> str:
        """Restore a copy of the rows so far, as docs/how-to/restore-table.md describes."""
        table, expected = f"{self.database}.dropped", set(self.ledger.acknowledged)
        self._execute(
            member,
            f"CREATE TABLE {table} LIKE {self.database}.entries",
            f"INSERT INTO {table} VALUES {', '.join(f'({number})' for number in expected)}",
        )
        with agents_of(self.access.outputs) as agents:

            def archived_moment() -> int:
                with self.access.sql_on(member) as connection:  # the binary log has whole seconds
                    moment = int(rows(connection, "SELECT UNIX_TIMESTAMP() + 1, SLEEP(2)")[0][0])
                planned(agents, "-", f"@{moment}")
                return moment

            def give_up(reason: str) -> int:
                raise OperationError(reason)

            # After all members have crashed, the archive may need a new backup to start from.
            moment = Patience(DATA_SECONDS).until(
                archived_moment, who="waiting for the backups", gives_up=give_up, passing=ERRORS
            )
            self._execute(member, f"DROP TABLE {table}")
            begun, self._is_restoring = time.monotonic(), True
            extract(agents, self.request, to=datetime.fromtimestamp(moment, UTC).isoformat(), backup="")
            self._is_restoring = False
        self._execute(member, f"RENAME TABLE {self.request.into}.dropped TO {table}")
        self._restored = expected
        return f"dropped a table of {len(expected)} rows; restored in {duration(time.monotonic() - begun)}"

    def stop_restore(self) -> None:
        """Stop the restore job, which would outlive the command and create its database after the cleanup."""
        if not self._is_restoring:
            return
        job = job_name(self.request)
        with agents_of(self.access.outputs) as agents:
            time.sleep(3)  # a job that was just requested may not have started
            for _ in Patience(SETTLE_SECONDS).pauses():
                if not (busy := [agent for agent in agents if agent.is_running(job)]):
                    return
                for agent in busy:
                    agent.stop(job)
        message = f"the restore into {self.request.into} does not stop"
        raise OperationError(message)

    def _compare(self) -> str:
        status = check_consistency(self.access.outputs, self.access.password, self.stack)
        if status == EQUAL:
            return f"schemas, accounts and rows of {len(self.access.members)} members are equal"
        found = "the members differ" if status == DIFFERENT else "not everything could be compared"
        message = f"{found}; see `galera-swarm check-consistency`"
        raise (OperationError if status == DIFFERENT else NotCarriedOutError)(message)

    def _execute(self, member: str, *statements: str) -> None:
        with self.access.sql_on(member) as connection:
            for statement in statements:
                rows(connection, statement)
