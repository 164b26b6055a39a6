"""Holds one round of an election: asks the peers, decides, and confirms the verdict."""

import os
import random
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from galera_swarm.services.supervisor.election.ballot import Ballot, is_obsolete
from galera_swarm.services.supervisor.election.decide import decide
from galera_swarm.services.supervisor.election.standing import Data, Standing, standings_of
from galera_swarm.services.supervisor.election.table import Table, Verdict, table_of
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.state import State

#: After this long, a Primary component has noticed that this member's previous run is gone.
_NOTICE_SECONDS = 10
_REFUSALS = {
    "promised": "it is promised to another member",
    "not-now": "it is no longer parked",
    "unwritable": "it cannot write to its volume",
}


class Network(Protocol):
    """waited: the seconds without a decision. is_patient: the peers have just answered, but may be slow."""

    async def ask_each(self, waited: float, *, is_patient: bool = False) -> list[Answer]: ...

    async def request_vote(self, address: str, seen_epoch: str, attempt: str, waited: float) -> Answer: ...

    async def release_vote(self, address: str, attempt: str, waited: float) -> None: ...


class Claims(Protocol):
    """What a registry outside the cluster allows. Each method returns the verdict that vetoes, if any."""

    def claim_join(self, uuid: str) -> Verdict | None: ...

    def claim_initial_bootstrap(self, permit: str, data: Data) -> Verdict | None: ...

    def claim_bootstrap(self, uuid: str) -> Verdict | None: ...


class Own(Protocol):
    @property
    def data(self) -> Data: ...

    def answer(self) -> Answer: ...

    def absent(self) -> Collection[str]: ...


@dataclass(frozen=True)
class Round:
    """A verdict to join or bootstrap has been confirmed, and the member has entered that phase."""

    verdict: Verdict
    answers: Sequence[Answer]

    @property
    def standings(self) -> list[Standing]:
        return standings_of(self.answers)

    @property
    def primaries(self) -> list[Standing]:
        return [each for each in self.standings if each.phase == "primary"]


def table_for(name: str, own: Own, answers: Sequence[Answer], waited: float = 0) -> Table:
    standings = standings_of([own.answer(), *answers])
    return table_of(name, standings, absent=own.absent(), has_waited=waited >= _NOTICE_SECONDS)


@dataclass(frozen=True, kw_only=True)
class Election:
    """obstacle: returns what on this member forbids a join, if anything."""

    state: State
    own: Own
    ballot: Ballot
    network: Network
    claims: Claims
    obstacle: Callable[[Round], Verdict | None]
    sleep: Callable[[float], Awaitable[None]]

    async def hold_round(self, waited: float) -> Round:
        prior_vote = self.ballot.current()
        answers = await self.network.ask_each(waited)
        if prior_vote and is_obsolete(prior_vote, standings_of(answers), self.own.absent()):
            self.ballot.release(prior_vote)
        held = Round(decide(table_for(self.state.name, self.own, answers, waited)), answers)
        match held.verdict.action:
            case "join":
                return replace(held, verdict=self._refuse_join(held, prior_vote) or held.verdict)
            case "birth":
                return replace(held, verdict=self._refuse_initial_bootstrap() or held.verdict)
            case "bootstrap":
                return await self._confirm_bootstrap(held, waited)
        return held

    def _refuse_join(self, held: Round, prior_vote: str) -> Verdict | None:
        refusal = self.obstacle(held) or self.claims.claim_join(held.primaries[0].data.uuid)
        if refusal or self.ballot.begin_joining(prior_vote):
            return refusal
        reason = f"this member cannot join while its vote is promised to {self.ballot.current()}"
        return Verdict("wait", "election", reason, "that member is Primary or releases the vote")

    def _refuse_initial_bootstrap(self) -> Verdict | None:
        self.state.activity = "birth"
        if refusal := self.claims.claim_initial_bootstrap(self.state.permit, self.own.data):
            self.state.activity = "parked"
        return refusal

    async def _confirm_bootstrap(self, held: Round, waited: float) -> Round:
        """Collect all votes, then ask every peer again."""
        state, attempt = self.state, os.urandom(16).hex()
        if refusal := await self._collect_votes(held, attempt, waited):
            await self.sleep(random.uniform(0.1, 0.9))  # noqa: S311 -- no secret
            until = "one member has all votes; if a member that holds one is lost, add it to database.absent"
            reason = f"this member cannot bootstrap yet: {refusal}"
            return replace(held, verdict=Verdict("wait", "election", reason, until))
        state.activity = "bootstrapping"
        again = replace(held, answers=await self.network.ask_each(waited, is_patient=True))
        if self._still_holds(again, attempt):
            veto = self.claims.claim_bootstrap(self.own.data.uuid)
        else:
            reason = "the answers changed during the election"
            veto = Verdict("wait", "election", reason, "two rounds of answers agree")
        if veto:
            state.activity = "parked"
            await self._release_votes(again, attempt, waited)
        return replace(again, verdict=veto or held.verdict)

    def _still_holds(self, again: Round, attempt: str) -> bool:
        """The verdict and the voters must be unchanged, and each must show its vote for this attempt."""
        table = table_for(self.state.name, self.own, again.answers)
        if table.name not in table.by_name:
            return False
        # This member counts as parked here, or the election would wait for its own bootstrap.
        verdict = decide(
            replace(table, by_name={**table.by_name, table.name: replace(table.own, phase="parked")})
        )
        shown = {each.member for each in again.standings if each.vote == self._vote(attempt)}
        return verdict.action == "bootstrap" and set(verdict.voters) == set(again.verdict.voters) == shown

    def _vote(self, attempt: str) -> str:
        return f"{self.state.name}/{self.state.epoch}/{attempt}"

    async def _collect_votes(self, held: Round, attempt: str, waited: float) -> str:
        """Return nothing if this member holds all votes and its own. Otherwise, release them and say why."""
        match self.ballot.grant(self._vote(attempt), self.state.epoch):
            case "unwritable":
                return f"it cannot write its own vote to its volume{self.state.volume.room_left()}"
            case "promised" | "not-now":
                return f"its own vote is promised to {self.ballot.current()}"
        for voter in (each for each in held.standings if each.member in held.verdict.voters):
            reply = await self.network.request_vote(voter.address, voter.epoch, attempt, waited)
            outcome = "not-now" if reply and reply.get("epoch") != voter.epoch else reply.get("voted", "")
            if outcome != "granted":
                await self._release_votes(held, attempt, waited)
                return (
                    f"{voter.member} refused its vote: {_REFUSALS.get(outcome, 'it did not answer in time')}"
                )
        return ""

    async def _release_votes(self, held: Round, attempt: str, waited: float) -> None:
        for answer in held.answers:
            await self.network.release_vote(answer["address"], attempt, waited)
        self.ballot.release(self._vote(attempt))
