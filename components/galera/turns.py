"""The order in which members start and change: in batches, with the writer last.

That way writes move only once, to a member that has already changed. The writer, to which the load balancers
send writes, is known only while Pulumi runs, so the dependencies are themselves outputs.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import cast

import pulumi


def batch_ranges(members: int, cluster: int = 0) -> list[range]:
    """Return the batches of member positions that may start or change together, of sizes 1, 1, 2, 4, …

    Each Synced member can be a donor, so batches double. None exceeds what the quorum can lose, because a
    rolling change uses the same batches. cluster: the cluster's size, if it is larger than `members`.
    """
    tolerance = max(1, (max(members, cluster) - 1) // 2)
    batches: list[range] = []
    start = 0
    while start < members:
        width = min(max(1, start), tolerance, members - start)
        batches.append(range(start, start + width))
        start += width
    return batches


def turns(members: int, last: int | None, gone: Collection[int] = ()) -> list[list[int]]:
    """Return the member indices in batches. `last` is the writer, which goes alone, or None before the
    cluster exists.

    gone: permanently lost members, which the others do not wait for. Each also goes alone, since it counts in
    the quorum if it does come back.
    """
    behind = [] if last is None else [*({last} - {*gone}), *sorted(gone)]
    others = [index for index in range(members) if index not in behind]
    batches = [others[batch.start : batch.stop] for batch in batch_ranges(len(others), members)]
    return [*batches, *([index] for index in behind)]


def unless(
    skips: pulumi.Output[bool | None], ahead: pulumi.Output[pulumi.Resource]
) -> pulumi.Output[pulumi.Resource]:
    """Return the dependency `ahead`, or none of it if `skips` turns out true."""
    return cast(
        "pulumi.Output[pulumi.Resource]", skips.apply(lambda is_skipped: None if is_skipped else ahead)
    )


class Turns:
    """What each member waits for, as values for `depends_on`.

    Pulumi waits for every resource that an output was derived from, whatever the output's value. So `ahead`
    and `just_before` resolve to None and only carry dependencies; the casts are for the type checker. That
    also lets a member depend on members that are declared after it.

    last: the index of the writer, which changes last; None before the cluster exists. gone: see `turns`.
    """

    def __init__(self, members: int, last: pulumi.Output[int | None], gone: Collection[int] = ()) -> None:
        self._members, self._last, self._gone = members, last, gone

    def ahead(self, index: int, checks: Sequence[pulumi.Resource]) -> pulumi.Output[pulumi.Resource]:
        """Depend on the readiness checks of the previous batch, which depend on all earlier ones."""

        def earlier(known: list[list[int]]) -> list[pulumi.Output[str]]:
            own = next(number for number, batch in enumerate(known) if index in batch)
            return [checks[dependency].urn for dependency in known[own - 1]] if own else []

        return self._all(earlier)

    def just_before(
        self, index: int, services: Mapping[int, pulumi.Output[str]]
    ) -> pulumi.Output[pulumi.Resource]:
        """Depend on the previous service in the same batch.

        Pulumi deletes in reverse order, so a scale-down then removes the members singly, from the last.
        """

        def before(known: list[list[int]]) -> list[pulumi.Output[str]]:
            batch = next(batch for batch in known if index in batch)
            place = batch.index(index)
            return [services[batch[place - 1]]] if place else []

        return self._all(before)

    def before_bootstrap(self, first: pulumi.Resource) -> pulumi.Output[pulumi.Resource]:
        """Return the first member's service, which the initial bootstrap needs; nothing once the cluster
        exists.
        """
        return cast(
            "pulumi.Output[pulumi.Resource]",
            self._last.apply(lambda last: None if last is not None else first),
        )

    def _all(
        self, chosen: Callable[[list[list[int]]], list[pulumi.Output[str]]]
    ) -> pulumi.Output[pulumi.Resource]:
        def waited_for(last: int | None) -> pulumi.Output[None]:
            return pulumi.Output.all(*chosen(turns(self._members, last, self._gone))).apply(lambda _: None)

        return cast("pulumi.Output[pulumi.Resource]", self._last.apply(waited_for))
