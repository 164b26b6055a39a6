"""The state of the sandbox's SoftLayer API, which every API method receives, and lookups in that state.

A guest is a virtual server. A transaction is slow work on a guest, such as provisioning.
"""

import hmac
from dataclasses import dataclass

from galera_swarm.sandbox.api.driver import NodeDriver
from galera_swarm.sandbox.api.errors import or_missing, refuse, refuse_missing
from galera_swarm.sandbox.api.records import Guest, SshKey, now
from galera_swarm.sandbox.api.store import Store
from galera_swarm.sandbox.api.transactions import Transactions

ACCOUNT_ID = 1
USER_ID = 10
GUEST_QUOTA = 20
"""How many virtual guests a new account may have."""


@dataclass(frozen=True)
class Cloud:
    """The state that every API method works on."""

    store: Store
    driver: NodeDriver
    transactions: Transactions
    username: str
    api_key: str
    guest_quota: int = GUEST_QUOTA

    def accepts(self, username: str, api_key: str) -> bool:
        """Return whether these are the account's credentials.

        `apikey` stands for any user, as in the cloud.
        """
        right_user = username in (self.username, "apikey")
        return right_user and hmac.compare_digest(api_key.encode(), self.api_key.encode())

    def guest(self, guest_id: object) -> Guest:
        """Return a guest that is not gone, by its id or its global identifier."""
        text = str(guest_id)
        if not text.isdigit():
            text = next((str(each.id) for each in self.store.guests() if each.global_identifier == text), "0")
        found = self.store.guest(int(text))
        if found is None or found.gone or hidden(found):
            refuse_missing(guest_id)
        return found

    def idle_guest(self, guest_id: object, what: str) -> Guest:
        """Return a guest without an active transaction, or refuse the action `what`, such as "cancel"."""
        guest = self.guest(guest_id)
        busy = self.store.unfinished(guest.id)
        if busy:
            refuse(
                f"Unable to {what} guest {guest.id}: transaction {busy[0].id} ({busy[0].kind}) is active. "
                "Try again when it has finished."
            )
        return guest

    def visible_guests(self) -> list[Guest]:
        """Return the guests that the account's listings show."""
        return [guest for guest in self.store.guests() if not hidden(guest)]

    def key(self, key_id: object) -> SshKey:
        """Return an SSH key by its id."""
        found = next((key for key in self.store.ssh_keys() if str(key.id) == str(key_id)), None)
        return or_missing(found, key_id)


def hidden(guest: Guest) -> bool:
    """Return whether a fault script currently hides this guest."""
    return guest.visible_from is not None and guest.visible_from > now().isoformat()
