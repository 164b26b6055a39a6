"""The lifetime and the renewal window that the resources `Authority` and `Certificate` share."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from pulumi.dynamic import CheckFailure

from providers.stateless import holds_unknown, whole

#: How far a certificate is backdated. A verifier's clock may be behind by as much as a year, or ours ahead.
BACKDATED = timedelta(days=400)
#: The longest total lifetime of a server certificate that Apple's clients accept, whichever CA signed it
#: (support.apple.com/103769).
LONGEST_FOR_CLIENTS = timedelta(days=825)


@dataclass(frozen=True, kw_only=True)
class Validity:
    """A certificate's lifetime.

    days: from now until expiry. renew_days: how many days before expiry a deployment renews it.

    backdated: how long before now its validity begins.
    """

    days: int
    renew_days: int
    backdated: timedelta = BACKDATED

    @classmethod
    def from_props(cls, props: Mapping[str, Any]) -> Validity:
        """Build it from the inputs `valid_days` and `renew_days`, which every resource here has.

        A server-only certificate is backdated less, if it then stays within `LONGEST_FOR_CLIENTS`.
        """
        days, backdated = whole(props, "valid_days"), BACKDATED
        if props.get("usages") == ["server"] and timedelta(days=days) < LONGEST_FOR_CLIENTS:
            backdated = max(min(BACKDATED, LONGEST_FOR_CLIENTS - timedelta(days=days)), timedelta(days=1))
        return cls(days=days, renew_days=whole(props, "renew_days"), backdated=backdated)

    def begins(self, now: datetime) -> datetime:
        """Return the backdated start of validity, in whole seconds as certificates store it."""
        return now.replace(microsecond=0) - self.backdated

    def ends(self, now: datetime, *, latest: datetime | None = None) -> datetime:
        """Return the expiry, capped at `latest` so that a certificate does not outlive its CA."""
        end = now.replace(microsecond=0) + timedelta(days=self.days)
        return min(end, latest) if latest else end

    def is_due(self, expires: str, now: datetime) -> bool:
        """Return whether a certificate that expires at `expires` (ISO 8601) is within its renewal window.

        Also true if it is not valid yet, because the clock that issued it was too far ahead.
        """
        end = datetime.fromisoformat(expires)
        begins = end - timedelta(days=self.days) - self.backdated
        return now >= end - timedelta(days=self.renew_days) or now < begins


def failures(props: Mapping[str, Any]) -> list[CheckFailure]:
    """Return what is wrong with `valid_days` and `renew_days`; nothing while they are not known."""
    if holds_unknown([props.get("valid_days"), props.get("renew_days")]):
        return []
    validity = Validity.from_props(props)
    if 0 < validity.renew_days < validity.days:
        return []
    message = (
        f"a certificate of {validity.days} days cannot be renewed {validity.renew_days} days before it"
        " expires: choose a renewal time within its lifetime"
    )
    return [CheckFailure("renew_days", message)]


def is_due(olds: Mapping[str, Any], news: Mapping[str, Any]) -> bool:
    """Return whether the recorded `expires` is within the currently configured renewal window."""
    expires = olds.get("expires")
    if not isinstance(expires, str) or holds_unknown(
        [expires, news.get("valid_days"), news.get("renew_days")]
    ):
        return False
    return Validity.from_props(news).is_due(expires, datetime.now(UTC))
