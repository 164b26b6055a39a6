"""Stops `up` on a cluster that has been cut over, and still has the roles that its migration copied.

While a role exists, any login can take over other accounts. Only the operator knows whether an application
runs SET ROLE, so the error has the statements that replace the roles. On a cluster that still replicates, the
agents replace them.
"""

import json
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from typing import Any

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.agent_common.quoting import identifier, literal
from galera_swarm.services.replication.replication_agent.accounts_model import Account, changes
from galera_swarm.services.replication.replication_agent.accounts_roles import DEFINED_BY_ROLES, merged
from galera_swarm.services.replication.replication_agent.grants import read_grants
from providers.galera.errors import GaleraError
from providers.galera.local_tables import run_query, values_of
from providers.galera.upgrade_path import UNTOUCHED

_STATE = "mysql.galera_swarm_replication"
_IS_COPIED = "Host = '' AND JSON_CONTAINS(@copied, JSON_QUOTE(User))"
#: Fails at once on a cluster that has never replicated. SHOW GRANTS for a role includes the roles it holds.
_QUERY = f"""SET wsrep_sync_wait = 1, sql_mode = '', sql_select_limit = 1000000000;
SET @copied = (SELECT value FROM {_STATE} WHERE name = 'accounts'
    AND EXISTS (SELECT 1 FROM {_STATE} WHERE name = 'phase' AND value = 'detached'));
DELIMITER //
FOR r IN (SELECT User FROM mysql.global_priv WHERE {_IS_COPIED}) DO
    SELECT 'role', r.User, @any := @copied;
    EXECUTE IMMEDIATE CONCAT('SHOW GRANTS FOR `', REPLACE(r.User, '`', '``'), '`');
    FOR h IN (SELECT User, Host FROM mysql.roles_mapping WHERE Role = r.User
            AND User NOT IN ('root', '{AGENT_USER}') AND NOT ({_IS_COPIED})) DO
        SELECT 'holder', User, Host, BINARY default_role <=> r.User FROM mysql.user
            WHERE User = h.User AND Host = h.Host;
        EXECUTE IMMEDIATE CONCAT('SHOW GRANTS FOR ', QUOTE(h.User),
            IF(h.Host = '', '', CONCAT('@', QUOTE(h.Host))));
    END FOR;
END FOR//
IF @any IS NOT NULL THEN SELECT 'object', o.* FROM ({DEFINED_BY_ROLES}) o; END IF//
"""  # noqa: S608


@dataclass
class _Found:
    """A member's answer. copied: the stored names of all copied accounts and roles.

    lines: SHOW GRANTS for each role and holder. held: each holder's roles. defaults: the holders whose
    default role is one of these. objects: those whose definer is one of these.
    """

    copied: list[str] = field(default_factory=list)
    roles: list[str] = field(default_factory=list)
    lines: dict[Account, list[str]] = field(default_factory=dict)
    held: dict[Account, list[Account]] = field(default_factory=dict)
    defaults: set[Account] = field(default_factory=set)
    objects: list[str] = field(default_factory=list)


def require_no_copied_roles(props: Mapping[str, Any]) -> None:
    """Raise GaleraError if the members in the inputs of a `TriedConfiguration` have such roles.

    A cluster that does not answer is not held up, since this run may be its repair.
    """
    members = [member for member in props["members"] if member["member"] not in (props.get("absent") or ())]
    with ThreadPoolExecutor(max_workers=16) as pool:
        answers = list(pool.map(lambda member: run_query(member, _QUERY), members))
    for done in answers:
        if done and done.ok and done.stdout.startswith("role\t"):
            raise GaleraError("\n".join(map(printable, _refusal(_parsed(done.stdout)))))


def _parsed(output: str) -> _Found:
    found, role, lines = _Found(), Account(user=""), list[str]()
    for line in filter(None, output.split("\n")):
        match values_of(line):
            case ["role", name, copied]:
                role, found.copied = Account(user=name), json.loads(copied)
                found.roles.append(name)
                lines = found.lines[role] = []
            case ["holder", user, host, is_default]:
                holder = Account(user=user, host=host)
                lines = found.lines[holder] = []
                found.held.setdefault(holder, []).append(role)
                found.defaults |= {holder} if is_default == "1" else set()
            case ["object", kind, database, name, definer] if definer in found.roles:
                found.objects.append(f"{kind} {identifier(database)}.{identifier(name)}")
            case [grant]:
                lines.append(grant)
    return found


def _refusal(found: _Found) -> Iterator[str]:
    yield (
        f"a migration has copied the roles {', '.join(found.roles)}, and while a role exists, any login can"
        f" take over other accounts; {UNTOUCHED}."
    )
    if found.objects:
        yield f"First create these again, with an account as DEFINER: {', '.join(found.objects)}."
    yield "Remove SET ROLE from your applications. Then replace the roles in `galera-swarm sql`:"
    for holder, roles in found.held.items():
        own = frozenset(read_grants(found.lines[holder], (holder.user, holder.host)).privileges)
        every = merged([own, *(read_grants(found.lines[role]).privileges for role in roles)])
        for grant in changes(replace(holder, privileges=own), replace(holder, privileges=every), repr):
            yield f"  {grant};"
        if holder in found.defaults:
            yield f"  SET DEFAULT ROLE NONE FOR {holder.quoted};"
    yield f"  DROP ROLE {', '.join(map(identifier, found.roles))};"
    others = literal(json.dumps([name for name in found.copied if name not in found.roles]))
    yield f"Or, to keep them as your own: UPDATE {_STATE} SET value = {others} WHERE name = 'accounts';"  # noqa: S608
    yield "Then restart the applications, and run `galera-swarm up` again."
