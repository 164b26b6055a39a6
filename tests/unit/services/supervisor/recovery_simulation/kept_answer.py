"""Builds and parses each answer only once, since that is the largest part of a history's time."""

from dataclasses import replace
from functools import cached_property
from typing import override

from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.election.standing import Standing, parse_standing


class ParsedAnswer(dict[str, str]):
    """The parser is pure, and nothing changes an answer."""

    _sent: ParsedAnswer | None = None

    @cached_property
    def standing(self) -> Standing | None:
        return parse_standing(self)

    def sent_from(self, address: str) -> ParsedAnswer:
        """Return it as a peer receives it."""
        if not self._sent:
            self._sent = ParsedAnswer(self, address=address)
            self._sent.standing = self.standing and replace(self.standing, address=address)
        return self._sent


class KeptAnswer(OwnAnswer):
    _last: tuple[object, ParsedAnswer] = (None, ParsedAnswer())

    @override
    def answer(self, voted: str = "") -> ParsedAnswer:
        """Nothing else changes an answer in the simulation."""
        state = self.state
        basis = (voted, state.epoch, state.phase(), state.notified, state.is_writer, {**state.volume.files})
        if basis != self._last[0]:
            self._last = basis, ParsedAnswer(super().answer(voted))
        return self._last[1]
