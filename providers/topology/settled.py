"""The last resource of a deployment, which records that its topology has been reached."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, DiffResult, ReadResult, Resource, UpdateResult

from providers.stateless import StatelessProvider, without_provider
from providers.topology.guard import TopologyArgs
from providers.topology.standing import foresee, refuse_loss, standing


@dataclass(frozen=True, kw_only=True)
class TopologySettledArgs:
    """The topology to record.

    topology: what was reached. attempt: `TopologyGuard.attempt`.

    network_id: the overlay network's id. services: the ids of the members' services, by name.
    members: the number of Galera members in each of these services.
    """

    topology: TopologyArgs
    attempt: pulumi.Input[str]
    network_id: pulumi.Input[str] | None = None
    services: Mapping[str, pulumi.Input[str]] = field(default_factory=dict)
    members: Mapping[str, int] = field(default_factory=dict)


class TopologySettledProvider(StatelessProvider):
    """Records its inputs, and vetoes replacements that would stop too many members (see standing.py)."""

    INPUTS: ClassVar = ("record", "members", "network_id")
    COMPARED: ClassVar = ("record",)

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Mark declared inputs, so that `diff` can distinguish them from Pulumi's own probes."""
        return CheckResult(foresee(without_provider(news)), [])

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Raises TakenAwayError if Pulumi is about to replace something that would cost the quorum."""
        refuse_loss(_news)
        return super().diff(_id, _olds, _news)

    def create(self, props: dict[str, Any]) -> CreateResult:
        return CreateResult("settled", outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        return UpdateResult(outs=without_provider(_news))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Return all properties as inputs, so that a refresh keeps the per-service keys too."""
        return ReadResult(id_, outs=without_provider(props), inputs=without_provider(props))


class TopologySettled(Resource, module="topology", name="TopologySettled"):
    """Records the topology.

    It depends on every service with a quorum, so it is updated only after all of them.

    Its `record` is a stack output. The next deployment reads it through a stack reference to itself, and
    passes it as `TopologyGuardArgs.settled`.
    """

    record: pulumi.Output[dict[str, Any]]
    """The record `{topology, attempt}`."""

    def __init__(
        self, name: str, args: TopologySettledArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        props = {
            "record": {"topology": args.topology.props(), "attempt": args.attempt},
            **standing(args.network_id, args.services, args.members),
        }
        super().__init__(TopologySettledProvider(), name, props, opts)
