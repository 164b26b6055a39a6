"""The mark, a stack's ownership tag, which identifies its SoftLayer guests (servers) from their order on.

Tags can only be set after an order, and the process can die in between. User data is part of the order, so
the mark is its last line, as a comment for both shells and cloud-init. A real tag with the same text follows.
"""

import re
from collections.abc import Mapping
from typing import Any

MARK = re.compile(r"[A-Za-z0-9][A-Za-z0-9._:-]{2,79}")
_LINE = re.compile(rf"# galera-swarm mark: ({MARK.pattern})")


def mark_of(stack: str) -> str:
    """Return the ownership tag that distinguishes a stack's servers from all others in the account.

    stack: its name. An organization prefix is dropped, because the Pulumi program does not see it.
    """
    return f"galera-swarm:{stack.rpartition('/')[2]}"


def sign(user_data: str, mark: str) -> str:
    """Return the user data to order with: the user's text, then the mark's line."""
    line = f"# galera-swarm mark: {mark}"
    return f"{user_data}\n{line}" if user_data else line


def unsign(signed: str) -> tuple[str, str | None]:
    """Split user data into the user's text and the mark, which is None if there is none."""
    text, _, last = signed.rpartition("\n")
    found = _LINE.fullmatch(last)
    return (text, found.group(1)) if found else (signed, None)


def is_signed(text: str) -> bool:
    """Return whether a text already ends in a mark's line."""
    return unsign(text)[1] is not None


def tag_names(guest: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the tags of a guest as the API shows it."""
    references = guest.get("tagReferences") or []
    return tuple(str(ref["tag"]["name"]) for ref in references if ref.get("tag", {}).get("name"))


def user_data_of(guest: Mapping[str, Any]) -> str:
    """Return the user data of a guest, including the mark."""
    entries = guest.get("userData") or []
    return str(entries[0].get("value") or "") if entries else ""


def is_tagged(guest: Mapping[str, Any], mark: str) -> bool:
    """Return whether the guest has the mark as a tag. Tags are case-insensitive."""
    return mark.casefold() in (name.casefold() for name in tag_names(guest))


def carries(guest: Mapping[str, Any], mark: str) -> bool:
    """Return whether the guest belongs to the stack of this mark, by tag or by user data."""
    return is_tagged(guest, mark) or unsign(user_data_of(guest))[1] == mark


def is_unsigned(guest: Mapping[str, Any]) -> bool:
    """Return whether the guest shows no user data yet, so that it cannot show a mark either."""
    return not user_data_of(guest)
