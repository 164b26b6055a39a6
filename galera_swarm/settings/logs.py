"""The my.cnf options that `database.slowLog` and `database.auditLog` add for each database member."""

from typing import Final

from galera_swarm.settings.binary_log import option_names
from galera_swarm.settings.model.database import Database

#: A member links this directory into its state directory, which no SST or backup copies or deletes
#: (`link_into` in services/supervisor/flavors/options.py).
DIRECTORY: Final = "/var/log/galera-swarm"

#: What `database.myCnf` must leave alone while the key is on.
_SLOW_OWNS = dict.fromkeys(("log_output",), "database.slowLog writes to a file")
_AUDIT_OWNS = dict.fromkeys(
    ("server_audit", "server_audit_logging", "server_audit_file_path", "server_audit_output_type"),
    "database.auditLog sets it",
)
_AUDIT = {
    "plugin_load_add": "server_audit",
    "server_audit": "FORCE_PLUS_PERMANENT",
    "server_audit_logging": "ON",
    "server_audit_file_path": f"{DIRECTORY}/audit.log",
}
_AUDIT_DEFAULTS = {
    "server_audit_events": "CONNECT,QUERY_DDL,QUERY_DCL",
    "server_audit_file_rotate_size": "50000000",
    "server_audit_file_rotations": "9",
}


def owned(database: Database) -> dict[str, str]:
    """Return the options that would undo these keys, each with the reason to refuse it."""
    return (_SLOW_OWNS if database.slow_log else {}) | (_AUDIT_OWNS if database.audit_log else {})


def server_options(database: Database) -> str:
    """Return what follows the user's text in the members' option file; empty without these logs."""
    given, options = option_names(database.my_cnf), dict[str, str]()
    if database.slow_log:
        options["slow_query_log"] = "ON"
        if not given & {"long_query_time", "log_slow_query_time"}:
            options["long_query_time"] = "1"
    is_slow_log_on = database.slow_log or given & {"slow_query_log", "log_slow_query"}
    # MariaDB's default name holds the host name, so every container would leave a file behind.
    if is_slow_log_on and not given & {"slow_query_log_file", "log_slow_query_file"}:
        options["slow_query_log_file"] = f"{DIRECTORY}/slow.log"
    if database.audit_log:
        options |= _AUDIT | {name: value for name, value in _AUDIT_DEFAULTS.items() if name not in given}
    return "\n[mysqld]\n" + "".join(f"{name}={value}\n" for name, value in options.items()) if options else ""
