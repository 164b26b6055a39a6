"""Builds the option file of the private server that a restore or a restore test runs on restored data.

It keeps the members' options that affect the data and the meaning of statements: page size, keys, plugins,
character sets. It drops what could filter, stop or redirect a replay, and what sizes a member's memory.
"""

import re
from collections.abc import Iterable, Mapping

_DROPPED = re.compile(
    r"""replica | slave | relay | master | gtid | rpl_ | server_id | secure_timestamp | wsrep
    | log | binlog | max_binlog | max_relay | sync_(binlog|master|relay) | expire_logs | general_log | slow_
    | flashback | server_audit | sql_error_log | encrypt_binlog
    | port | extra_port | socket | bind | networking | ssl | tls | require_secure | proxy_ | grant_tables
    | pid_file | datadir | user$ | chroot | init_ | event_scheduler | feedback
    | (innodb_|transaction_|tx_)?read_only | autocommit | sql_safe | sql_select | max_join | max_statement
    | max_session_mem | max_allowed_packet | max_tmp_ | idle_ | (interactive|wait)_timeout
    | innodb_(buffer_pool|log_|flush|force_recovery|fast_shutdown|doublewrite|temp_data|tmpdir)
    | innodb_(data_home_dir|undo_directory) | aria_log_dir
    | performance_schema | query_cache | key_buffer | aria_pagecache_buffer | [a-z_]*sort_buffer
    | thread_(pool|handling) | memlock | large_pages | max_connections | table_(open|definition)_cache""",
    re.VERBOSE,
)
_PREFIXES = re.compile(r"^(?:loose_|maximum_|autoset_|skip_|enable_|disable_)*(?:\w*\.)?")


def option_file(members: Iterable[str], own: Mapping[str, object]) -> str:
    """Builds the file. members: the output of `my_print_defaults --mysqld`. own: options that override it."""
    lines = ["[mysqld]"]
    for option in members:
        name, has_value, value = option.removeprefix("--").partition("=")
        if option.startswith("--") and not _DROPPED.match(_PREFIXES.sub("", name.lower().replace("-", "_"))):
            lines.append(f"{name}={_quoted(value)}" if has_value else name)
    lines += [f"{name}={_quoted(str(value))}" for name, value in own.items()]
    return "\n".join(lines) + "\n"


def cluster_domain(members: Iterable[str]) -> int:
    """Return the `wsrep_gtid_domain_id` in the members' options."""
    found = [re.fullmatch(r"--(?:loose.)?wsrep.gtid.domain.id=(\d+)", option.lower()) for option in members]
    return next((int(match[1]) for match in reversed(found) if match), 0)


def zone_environment(members: Iterable[str]) -> dict[str, str]:
    """Return the members' TZ (settings/time_zone.py), since their logs name it only as `SYSTEM`."""
    found = [
        re.fullmatch(r"--(?:loose.)?default.time.zone=(.+)", option, re.IGNORECASE) for option in members
    ]
    zone = next((match[1] for match in reversed(found) if match), "SYSTEM")
    if offset := re.fullmatch(r"([+-])(\d\d?):(\d\d)", zone):
        # POSIX counts offsets westwards, so the sign is reversed.
        sign, hours, minutes = offset.groups()
        zone = f"<{sign}{hours:0>2}{minutes}>{'-' if sign == '+' else '+'}{hours}:{minutes}"
    return {} if zone.upper() in ("SYSTEM", "UTC", "<+0000>-00:00") else {"TZ": zone}


def _quoted(value: str) -> str:
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


def buffer_pool_mb(memory_mb: int) -> int:
    """Return the buffer pool that fits beside 320 MiB for the rest of the server, the agent and restic."""
    return max(32, (memory_mb - 320) * 2 // 3)
