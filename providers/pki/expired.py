"""Lets a rolling restart renew the certificates of a quorum even after all of them have expired.

Certificates are verified when a connection opens. Once all have expired, a member that restarts with a new
one reaches no peer, and no peer reaches it. A rollout that waits for a healthy cluster after each member
would never get to the second. So the readiness checks of etcd and Consul apply this table:

| Missing members | The certificates presented now | The next member may restart |
| --- | --- | --- |
| none | any | yes, as usual |
| some, as the cluster reports | those of all missing members have expired | yes |
| some, as the cluster reports | a missing member presents a valid one, or none | no |
| no majority | the valid ones are a majority, so a quorum can form | no |
| no majority | a member presents none, so it is down for another reason | no |
| no majority | the valid ones are no majority, and all others have expired | yes |
"""

import sys
from collections.abc import Collection, Mapping
from datetime import UTC, datetime

from providers.patience import Patience
from providers.pki.served import served_until
from providers.ssh import Session

#: The delay before the voters' certificates are first checked, and the interval between checks.
FIRST_CHECK_SECONDS, CHECK_SECONDS = 5.0, 10.0


class ExpiryChecks:
    """Checks the voters' certificates during one wait, rarely, since it takes a handshake with each.

    waiter: the waiting member, for messages. kind: what the others are called, such as "member".
    """

    def __init__(self, patience: Patience, waiter: str, kind: str) -> None:
        self._patience, self._waiter, self._kind = patience, waiter, kind
        self._next = FIRST_CHECK_SECONDS
        self.expired = ""
        """The voters whose certificates had expired at the last check."""

    def needs_only_renewal(
        self,
        server: Session,
        member: str,
        endpoints: Mapping[str, tuple[str, int]],
        missing: Collection[str] | None,
    ) -> bool:
        """Evaluate `waits_for_renewal_only`, and warn if it holds. Return False while no check is due.

        endpoints: each voter's name to the host and port at which it presents its certificate to its peers.
        """
        if self._patience.elapsed < self._next:
            return False
        self._next = self._patience.elapsed + CHECK_SECONDS
        until = {name: served_until(server, *endpoint) for name, endpoint in endpoints.items()}
        now = datetime.now(UTC)
        self.expired = ", ".join(name for name, end in until.items() if end is not None and end <= now)
        if not waits_for_renewal_only(member, until, missing=missing, now=now):
            return False
        message = (
            f"warning: {self._waiter} runs with its new certificate; those of {self.expired} have expired, so"
            f" not every {self._kind} can be healthy until they are renewed"
        )
        print(message, file=sys.stderr, flush=True)
        return True


def waits_for_renewal_only(
    member: str, until: Mapping[str, datetime | None], *, missing: Collection[str] | None, now: datetime
) -> bool:
    """Apply the table above to a member that has just received its certificate.

    until: when the certificate that each voter presents expires, including this member's; None if it presents
    none. missing: the members that the cluster reports as missing, or None if no majority answers.
    """
    valid = {name for name, end in until.items() if end is not None and end > now}
    expired = {name for name, end in until.items() if end is not None and end <= now}
    if member not in valid or not expired:
        return False
    if missing is not None:
        return bool(missing) and set(missing) <= expired
    return valid | expired == set(until) and 2 * len(valid) <= len(until)
