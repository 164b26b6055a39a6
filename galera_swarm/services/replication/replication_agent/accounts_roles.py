"""Replaces a replication source's roles with direct privileges.

While any role exists, MariaDB lets every login alter accounts on the other members
(docs/explanation/security.md). So the cluster gets none. A role can also be the definer of a view or a stored
program. Without a role of that name, MariaDB reads `DEFINER = role` as `role@%`, so that account stands in.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from .accounts_model import STAND_IN, Account
from .grants import Grant, Target

#: SQL for whether a `definer` is a role, and for its name. MariaDB shows `role@` for a view, and else `role`.
IS_ROLE = "(RIGHT(definer, 1) = '@' OR NOT LOCATE('@', definer))"
ROLE = "TRIM(TRAILING '@' FROM definer)"
#: Lists the kind, database and name of each object on a MariaDB server whose definer is a role, and the role.
DEFINED_BY_ROLES = " UNION ALL ".join(
    f"SELECT '{view[:-1]}', {prefix}_schema, {prefix}_name, {ROLE}"
    f" FROM information_schema.{view} WHERE {IS_ROLE}"
    for view, prefix in (
        ("views", "table"),
        ("routines", "routine"),
        ("triggers", "trigger"),
        ("events", "event"),
    )
)
#: Longer than any name of a database, so that only `%` matches it.
_ANY_TEXT = "\0" * 65


def without_roles(accounts: Mapping[str, Account], refused: Collection[str]) -> dict[str, Account]:
    """Return each user with the privileges of all its roles, and a stand-in for each role.

    That includes roles which are not active at login, since the user may activate them. The `refused` roles
    give nothing. A user `role@%` takes precedence over the stand-in.
    """
    found = {}
    for name, account in accounts.items():
        privileges = merged([accounts[held].privileges for held in _reached(name, accounts, refused)])
        flat = replace(account, privileges=privileges, roles=frozenset())
        if not account.host:
            flat = replace(flat, host="%", credentials=STAND_IN)
        if account.host or flat.name not in accounts:
            found[flat.name] = flat
    return found


def _reached(name: str, accounts: Mapping[str, Account], refused: Collection[str]) -> list[str]:
    """Return the account and its roles at any depth. MySQL's mandatory roles hold each other."""
    reached = [name]
    for holder in reached:
        reached += sorted(accounts[holder].roles.intersection(accounts).difference(reached, refused))
    return reached


def merged(sets: Sequence[Collection[Grant]]) -> frozenset[Grant]:
    """Return the privileges with which one account may do what any of these may.

    Of one account's grants on databases, the server uses only the closest match. So a grant on `shop` would
    hide another set's grant on `sh%`, and has to repeat its privileges.
    """
    every = frozenset(grant for grants in sets for grant in grants)
    return every.union(*(_inherited(grants, on) for grants in sets for on in _databases(every)))


def _databases(grants: Collection[Grant]) -> set[Target]:
    return {grant.target for grant in grants if grant.target.database and not grant.target.name}


def _inherited(grants: Collection[Grant], on: Target) -> Iterator[Grant]:
    """Yield what the grants allow in every database that matches `on`."""
    parts = re.findall(r"\\.|.", on.database, re.DOTALL)
    example = "".join({"%": _ANY_TEXT, "_": "\0"}.get(part, part[-1]) for part in parts)
    closest = max(
        (target for target in sorted(_databases(grants)) if target.covers(example)),
        key=lambda target: (target == on, len(re.sub(r"(?<!\\)[%_]|\\", "", target.database))),
        default=None,
    )
    return (replace(grant, target=on) for grant in grants if grant.target == closest)
