"""Checks the account before trusting "not found", which every account answers for the guests of others."""

from collections.abc import Mapping
from typing import Any

from providers.softlayer.client import Api
from providers.softlayer.errors import AccountError


def ensure_same_account(
    api: Api, guest_id: str, props: Mapping[str, Any], *, is_leaving: bool = False
) -> None:
    """Refuse to forget a guest when the credentials belong to another account than the guest.

    A refresh or deletion calls this when SoftLayer does not find the guest (a virtual server).
    `props` come from the state. `account_id` is not compared if it is missing, as in states of earlier
    releases or after an API response without it. Raises AccountError, or the CloudError of a failing API.
    is_leaving: Pulumi is deleting the guest and has deleted its dependents. Only then is `pulumi state
    delete` suggested: earlier, it would also drop the swarm and the database from the state.
    """
    known = props.get("account_id")
    doing = "identifying the account"
    user = api.call(doing, "Account", "getCurrentUser", mask="mask[id,username,accountId]")
    if not isinstance(user, dict) or not user.get("id"):
        raise api.malformed_error(doing)
    current = user.get("accountId")
    if known and current and int(known) != int(current):
        alternative = ", or, to stop managing the guest, remove it with `pulumi state delete`"
        message = (
            f"{api.subject}: id {guest_id} belongs to account {int(known)}, and the credentials are those of "
            f"{user.get('username') or 'a user'} in account {int(current)}, who would not see it: it is kept "
            f"in the state; use credentials of account {int(known)}{alternative if is_leaving else ''}"
        )
        raise AccountError(message)
