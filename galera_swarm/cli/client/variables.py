"""Finds what SET GLOBAL has changed on a MariaDB member, and a restart would undo.

accounts.py runs READ on each member and asks for its options, and `status` prints the warnings.
"""

import re
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import NamedTuple

from galera_swarm.services.agent_common.locks import IS_LOCKED
from galera_swarm.services.agent_common.masking import printable

#: The stack or the server sets these at run time, or `status` reports them as a member's state.
_EXEMPT = (
    "event_scheduler|read_only|require_secure_transport|proxy_protocol_networks|replicate_.*|gtid_.*_(pos|state)"
    "|wsrep_(auto_increment_control|desync|reject_queries|gtid_domain_id|provider_.*|start_position|sync_wait)"
    "|wsrep_osu_method|slave_(net_timeout|transaction_retries)"
    "|auto_increment_(increment|offset)|innodb_.*_(now|abort)|innodb_monitor_.*|innodb_ft_aux_table"
)
#: Selects rows of kind, name and value. The value has four words: is text, has an option, hex value, hex
#: default. A member that a client has locked runs one more applier thread, which is not a user's change.
#: Nor are the statements that each member puts before the user's init_connect and init_slave.
READ = f"""
SELECT 'variable', LOWER(variable_name), CONCAT_WS(' ', variable_type = 'VARCHAR',
        command_line_argument IS NOT NULL, HEX(COALESCE(global_value, '')), HEX(COALESCE(default_value, '')))
    FROM information_schema.system_variables WHERE global_value_origin = 'SQL'
    AND variable_name NOT REGEXP '^({_EXEMPT})$'
    AND NOT (variable_name = 'wsrep_slave_threads' AND {IS_LOCKED})
    AND NOT (variable_name = 'init_connect' AND global_value LIKE 'SET wsrep_sync_wait = IF(USER()%')
    AND NOT (variable_name = 'init_slave' AND global_value LIKE 'SET wsrep_OSU_method = TOI%');
"""  # noqa: S608 - constants
#: The server lists these variables as having no option, although they have one.
_UNLISTED = (
    "autocommit character_set_collations character_set_filesystem character_set_server collation_server"
    " default_tmp_storage_engine enforce_storage_engine gtid_pos_auto_engines lc_messages lc_time_names"
    " slave_parallel_mode transaction_isolation transaction_read_only"
)
_OPTION_NAMES = {
    **{name: name for name in _UNLISTED.split()},
    "time_zone": "default_time_zone",
    "tx_isolation": "transaction_isolation",
    "tx_read_only": "transaction_read_only",
}
_NUMBER = re.compile(r"(-?\d+(?:\.\d+)?)([KMGT]?)")
_SWITCHES = {"ON": "1", "TRUE": "1", "OFF": "0", "FALSE": "0"}
_SECRET = re.compile("(password|pwd|token|secret)$")
#: For options that have a key of their own (settings/my_cnf.py).
_KEYS = {"max_connections": "database.maxConnections", "innodb_buffer_pool_size": "database.bufferPoolMb"}


class Changed(NamedTuple):
    """A global variable that was changed at run time.

    option: the name that sets it in an option file; empty if there is none.
    """

    name: str
    value: str
    option: str


def options_in(arguments: Sequence[str]) -> dict[str, str]:
    """Return the options among the lines of `my_print_defaults`. As in the server, a name's last wins."""
    parts = (line[2:].partition("=") for line in arguments if line.startswith("--"))
    return {name: value if has_value else "ON" for name, has_value, value in parts}


def changed_variables(variables: Mapping[str, str], options: Mapping[str, str]) -> tuple[Changed, ...]:
    """Return the global variables that were changed at run time, given the rows of READ and the options.

    A variable that was set back to its configured value is omitted.
    """
    configured = {
        name.lower().replace("-", "_").removeprefix("loose_"): text for name, text in options.items()
    }
    found = []
    for name, row in sorted(variables.items()):
        is_text, has_option, *encoded = row.split(" ")
        value, default = (bytes.fromhex(text).decode(errors="replace") for text in encoded)
        option = _OPTION_NAMES.get(name, name if has_option == "1" or name in configured else "")
        at_start = configured.get(option, default)
        if value != at_start and (is_text == "1" or _normalised(value) != _normalised(at_start)):
            found.append(Changed(name, "..." if _SECRET.search(name) else value, option))
    return tuple(found)


def _normalised(value: str) -> Decimal | frozenset[str]:
    """Normalise a value for comparison.

    An option file has several spellings for a number, a switch or a set.
    """
    text = _SWITCHES.get(value.upper(), value.upper())
    if number := _NUMBER.fullmatch(text):
        return Decimal(number[1]) * (1 << 10 * " KMGT".index(number[2] or " "))
    return frozenset(text.replace("_", "-").split(","))


def variable_warning(changed: Changed, members: Sequence[str]) -> str:
    """Return a warning that explains what the change risks, and how to make it permanent."""
    value = changed.value
    if not re.fullmatch(r"[\w.,:/+-]+", value):
        value = '"{}"'.format(value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n"))
    if changed.name in _KEYS:
        remedy = f"To keep it, set {_KEYS[changed.name]} and run `galera-swarm up`."
    elif changed.option and not _is_reserved(changed.option):
        remedy = "To keep it, add this line to database.myCnf under [mysqld], and run `galera-swarm up`:"
        remedy += f"\n  {changed.option} = {printable(value)}"
    else:
        remedy = (
            "database.myCnf cannot set it. Set it back, and set it in each session instead if it has to be."
        )
    return (
        f"SET GLOBAL has changed {changed.name} to {printable(value)} on {', '.join(members)}. It does not"
        f" replicate, and a restart undoes it.\n  {remedy}"
    )


def _is_reserved(option: str) -> bool:
    from galera_swarm.settings.my_cnf import (
        owned,  # `status` loads the settings only while it waits for the servers
    )

    return owned(option) is not None
