"""Describes what a cutover will leave read-only on the source, and who can still write there.

The source is the server that the cluster replicates from. `galera-swarm cutover` prints this text before it
asks for confirmation. A managed source is one whose variables the replication account may not set.
"""

from galera_swarm.services.agent_common.masking import presentable

from .checks_facts import readable
from .checks_settings import settings_findings
from .config import Config
from .server import Server, is_stack, user_databases

_GRANTEES = "SELECT DISTINCT grantee AS name FROM information_schema.user_privileges WHERE privilege_type IN "
#: information_schema leaves roles out. Bit 33 is READ_ONLY ADMIN.
_ROLES = (
    "SELECT CONCAT('whoever has the role ', User) AS name FROM mysql.global_priv"
    " WHERE JSON_VALUE(Priv, '$.is_role') AND CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) >> 33 & 1"
)


def briefing(config: Config, source: Server, member: Server, *, is_managed: bool) -> list[str]:
    """Return the lines to print before the confirmation."""
    lines = [f"{source.name} becomes read-only, its sessions are closed, and this cluster takes the writes."]
    if left := sorted({*user_databases(source, ())} - {*user_databases(source, config.databases)}):
        lines.append(
            f"These databases stay there and become read-only too: {presentable(', '.join(left))}."
            " docs/how-to/migrate.md says how to open them again."
        )
    if accounts := privileged_accounts(source, is_managed=is_managed):
        lines.append(f"These accounts ignore read_only and can still write there: {', '.join(accounts)}")
    return lines + [finding.text for finding in settings_findings(source, member)]


def privileged_accounts(source: Server, *, is_managed: bool = False) -> list[str]:
    """Return the accounts that can write to the read-only source, as far as it shows them."""
    if is_stack(source):
        return []
    if not source.is_mysql:
        names = "('READ_ONLY ADMIN')" if source.version >= (10, 11) else "('READ_ONLY ADMIN', 'SUPER')"
        found = readable(source, _GRANTEES + names) + readable(source, _ROLES)
    elif is_managed and source.variables["super_read_only"] == "OFF":
        found = readable(source, _GRANTEES + "('SUPER', 'CONNECTION_ADMIN')")
    else:
        found = []
    return sorted(presentable(str(row["name"])) for row in found)
