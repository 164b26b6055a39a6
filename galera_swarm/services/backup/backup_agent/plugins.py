"""Installs the plugins that a replay of the binary log needs. MariaDB logs their use, not INSTALL SONAME."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from galera_swarm.services.agent_common.quoting import literal

from .sql import Client, SqlError

_AVAILABLE = (
    "SELECT plugin_name, plugin_library FROM information_schema.all_plugins"
    " WHERE plugin_status = 'NOT INSTALLED' AND plugin_library NOT RLIKE '_v1[.]|ha_federated[.]' AND "
)
_MISSING = re.compile(r"Error '(?:Unknown (?:storage engine|data type:)|Function|Plugin) '([^']+)'")
#: Changes when something is installed or defined that the binary log does not record.
UNLOGGED = (
    "SELECT (SELECT IFNULL(SUM(CRC32(name)), 0) FROM mysql.plugin)"
    " + (SELECT IFNULL(SUM(CRC32(server_name)), 0) FROM mysql.servers)"
)


@contextmanager
def authentication(server: Client) -> Iterator[None]:
    """Installs all authentication plugins of the image for the block, and then removes the unused ones.

    They cannot be installed on demand: a statement about several accounts that fails for one is not
    repeatable.
    """
    added = server.query(_AVAILABLE + "plugin_type = 'AUTHENTICATION'", None)
    server.query([f"INSTALL SONAME '{library}'" for _, library in added], None, force=True)
    yield
    accounts = server.query(
        "SELECT DISTINCT JSON_EXTRACT(priv, '$.plugin', '$.auth_or[*].plugin') FROM mysql.global_priv", None
    )
    used = set(re.findall(r"\w+", str(accounts).lower()))
    unused = {library for _, library in added} - {library for name, library in added if name.lower() in used}
    server.query([f"UNINSTALL SONAME '{library}'" for library in unused], None, force=True)


def install_missing(server: Client, error: str) -> str:
    """Installs the plugin that an error of the replication thread names. Returns its library, if it could."""
    missing = _MISSING.search(error)
    for _, library in (
        server.query(f"{_AVAILABLE}plugin_name = CONVERT({literal(missing[1])} USING utf8)", None)
        if missing
        else ()
    ):
        try:
            server.query(f"INSTALL SONAME '{library}'", None)
        except SqlError:
            continue
        return library
    return ""
