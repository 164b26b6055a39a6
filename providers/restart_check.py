"""Checks that a service keeps its quorum, or a copy of its data, while one of its members restarts.

Readiness checks hold a change back from the next member until all are healthy; this check guards the first.
A repair (reverting a change made by hand) changes none of its inputs, so the service repeats the check itself
(`RestartCheck.repeat`).
etcd and Consul derive their checks from RestartCheckProvider, Galera and Aerospike from CopiesCheckProvider.
"""

import os
import sys
from abc import abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, UpdateResult

from providers.arguments import ResourceOf, props_of
from providers.patience import NotYet, Patience
from providers.stateless import RepeatedProvider, StatelessProvider, without_provider

#: Seconds for the member's server to answer.
SERVER_SECONDS = 20.0
#: Seconds to wait for members that are down to recover.
RECOVERY_SECONDS = 30.0
#: An environment variable that allows a restart even if it costs the quorum or data.
RESTART_VARIABLE, RESTART_ANYWAY = "GALERA_SWARM_RESTART", "anyway"


def is_forced() -> bool:
    """Return whether the operator has overridden these checks."""
    return os.environ.get(RESTART_VARIABLE) == RESTART_ANYWAY


@dataclass(frozen=True, kw_only=True)
class Voters:
    """The voters, as a quorum of them reports.

    health: whether each voter is healthy, by name. missing: members that should vote and do not.
    """

    health: Mapping[str, bool]
    missing: Sequence[str] = ()

    def blocking(self, member: str) -> list[str]:
        """Return the voters that are down, but only if restarting `member` as well would cost the quorum.

        An unhealthy member has no vote to lose. A small cluster whose voters are all healthy gains nothing by
        waiting.
        """
        blocking = sorted(
            {name for name, is_healthy in self.health.items() if not is_healthy} | set(self.missing)
        )
        others = sum(is_healthy for name, is_healthy in self.health.items() if name != member)
        majority = len(self.health) // 2 + 1
        is_needed = self.health.get(member, False) and others + 1 >= majority > others
        return blocking if is_needed else []


class RestartCheckProvider(StatelessProvider):
    """Checks only when a member is about to be created or changed, and never in a preview."""

    COMPARED: ClassVar = ("triggers",)
    ERROR: ClassVar[type[Exception]] = Exception

    @abstractmethod
    def voters(self, props: Mapping[str, Any]) -> Voters | None:
        """Return the voters according to the member; None if it does not answer or has no quorum."""

    @abstractmethod
    def unfit(self, props: Mapping[str, Any]) -> str:
        """Return why the other members would reject the member's new configuration.

        The result is empty if they would accept it.
        """

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Check only that the other members would accept a new member, which cannot cost the quorum.

        Raises ERROR.
        """
        self._refuse_unfit(props)
        return CreateResult(str(props["member"]), outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Raises ERROR if the restart would cost the quorum, or the other members would reject the member."""
        self._refuse_unfit(_news)
        down = self._away(_news)
        if down and is_forced():
            print(f"warning: {_news['member']} restarts while {down} is down", file=sys.stderr)
        elif down:
            message = (
                f"{_news['member']} is not restarted for this change: {down} is already down, so the quorum"
                " would be lost; bring it back (see `docker service ps` on a manager) and run this again,"
                " or, if only this change can bring it back, run it with"
                f" {RESTART_VARIABLE}={RESTART_ANYWAY} in the environment"
            )
            raise self.ERROR(message)
        return UpdateResult(outs=self.taken_over(_olds, _news))

    def _refuse_unfit(self, props: Mapping[str, Any]) -> None:
        problem = self.unfit(props)
        if problem:
            raise self.ERROR(problem)

    def _away(self, props: Mapping[str, Any]) -> str:
        """Return the voters that block the restart and stay down for RECOVERY_SECONDS; otherwise empty."""
        member = str(props["member"])

        def poll() -> str | NotYet:
            seen = self.voters(props)
            down = seen.blocking(member) if seen else []
            return NotYet(", ".join(down)) if down else ""

        return Patience(RECOVERY_SECONDS).until(
            poll, who=member, gives_up=str, describe=lambda down: f"waiting for {down} before it restarts"
        )


class CopiesCheckProvider(RepeatedProvider):
    """Runs only if the input `restarts` is true, so that adding it to a running stack blocks nothing."""

    ID: ClassVar = "{service}"
    DUE: ClassVar = ("restarts",)
    ERROR: ClassVar[type[Exception]] = Exception

    @abstractmethod
    def danger(self, props: Mapping[str, Any]) -> str:
        """Return why the service may hold the last copy of some data; empty if it does not."""

    def apply(self, props: dict[str, Any]) -> None:
        """Raises ERROR if the danger lasts for RECOVERY_SECONDS without progress."""
        if not props.get("restarts") or is_forced():
            return

        def poll() -> str | NotYet:
            return NotYet(reason) if (reason := self.danger(props)) else ""

        if danger := Patience(RECOVERY_SECONDS).until(
            poll, who=props["service"], gives_up=str, by_reason=True
        ):
            message = (
                f"{props['service']} is not restarted for this change: {danger}, so it may hold the last copy"
                " of its data; bring the others back (see `docker service ps` on a manager) and run this"
                f" again, or accept the risk with {RESTART_VARIABLE}={RESTART_ANYWAY} in the environment"
            )
            raise self.ERROR(message)


class RestartCheck[Args](ResourceOf[Args]):
    """A resource with one of these providers, which a service waits for before it changes."""

    def __init__(self, name: str, args: Args, opts: pulumi.ResourceOptions | None = None) -> None:
        self._check_name, self._known = name, dict[str, Any]()
        self._is_preview = pulumi.runtime.is_dry_run()
        if not self._is_preview:  # whatever waits for this resource can then rely on `_known`
            noted = pulumi.Output.from_input(props_of(args, type(self))).apply(self._known.update)
            after = pulumi.ResourceOptions(depends_on=noted.apply(lambda _: list[pulumi.Resource]()))
            opts = pulumi.ResourceOptions.merge(opts, after)
        super().__init__(name, args, opts)

    def repeat(self) -> None:
        """Check now, in the program, except in a preview. Raises the provider's ERROR."""
        if not self._is_preview:
            self.PROVIDER().update(self._check_name, {}, {**self._known, "restarts": True})
