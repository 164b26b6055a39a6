"""Parses `database.myCnf` as MariaDB does, to refuse the options that galera-swarm sets itself.

MariaDB splits at line feeds, treats `-` as `_`, ignores case and prefixes such as `loose-`, and completes
abbreviated names (measured with 10.11). All of these spellings are recognised here.
"""

import re
from collections.abc import Iterator, Mapping, Set
from dataclasses import dataclass
from types import MappingProxyType
from typing import Final

from galera_swarm.settings.problems import Problem

#: The engine puts it in place of a byte that is not valid UTF-8.
_LOST: Final = "\ufffd"
#: MariaDB reads lines in pieces of this many bytes: the rest of a longer one would count as a line of its
#: own.
LONGEST_LINE_BYTES: Final = 4000

#: Prefixes that MariaDB takes off an option's name.
_PREFIXES: Final = ("loose", "skip", "enable", "disable", "maximum", "autoset")

_SET_BY_KEY: Final = {
    "bind_address": "the members answer on all addresses of their container",
    "innodb_buffer_pool_size": "use database.bufferPoolMb",
    "init_file": "use database.initScripts",
    "max_connections": "use database.maxConnections",
    "port": "use database.port",
    "require_secure_transport": "use database.tls.clients: required",
    "wsrep_cluster_name": "use database.clusterName",
    "wsrep_sst_method": "it follows from database.flavor",
}

#: The server's own groups that name no version.
SERVER_GROUPS: Final = frozenset({"mysqld", "server", "galera", "mariadb", "mariadbd"})

OURS: Final = "galera-swarm sets it itself"

#: Options that users may not set while the members have a certificate from the stack.
OWNED_WITH_TLS: Final = dict.fromkeys(("ssl", "ssl_cert", "ssl_key"), "database.tls.clients sets it")

#: Options that would make SST run unencrypted, or with other certificates, although the members use TLS.
#: MariaDB's SST script reads the server's groups before its own.
OWNED_WITH_MEMBERS_TLS: Final = dict.fromkeys(
    ("encrypt", "ssl_mode", "tca", "tcapath", "tcert", "tkey"), "database.tls.members encrypts SST"
)

OWNED_WITH_CLIENT_ADDRESS: Final = {"proxy_protocol_networks": "loadBalancer.clientAddress sets it"}

OWNED_WITH_ONE_WRITER: Final = {"read_only": "database.writers: one sets it on every member but the writer"}

#: Options that belong to galera-swarm beside those that begin with `wsrep_`.
OWNED: Final[dict[str, str]] = {
    **dict.fromkeys(
        (
            "aria_log_dir_path",
            "basedir",
            "binlog_format",
            "bootstrap",
            "character_sets_dir",
            "chroot",
            "console",
            "cpat",
            "daemonize",
            "datadir",
            "default_storage_engine",
            "defaults_extra_file",
            "defaults_file",
            "defaults_group_suffix",
            "extra_port",
            "gdb",
            "grant_tables",
            "help",
            "host",
            "innodb",
            "innodb_autoinc_lock_mode",
            "innodb_data_file_path",
            "innodb_data_home_dir",
            "innodb_log_group_home_dir",
            "innodb_undo_directory",
            "install",
            "lc_messages_dir",
            "log_error",
            "networking",
            "no_defaults",
            "password",
            "pid_file",
            "plugin_dir",
            "plugin_load",
            "print_defaults",
            "protocol",
            "set_variable",
            "skip_grant_tables",
            "skip_name_resolve",
            "skip_networking",
            "socket",
            "sockopt",
            "sst_syslog",
            "storage_engine",
            "tc_heuristic_recover",
            "user",
            "verbose",
            "version",
        ),
        OURS,
    ),
    **_SET_BY_KEY,
}

#: Real options whose names look like an abbreviation of an owned one.
_WHOLE: Final = frozenset({"lc_messages"})

#: The `wsrep_` options of both flavors that users may set, because they do not affect membership.
_USER_WSREP_OF_BOTH: Final = frozenset(
    {
        "wsrep_applier_threads",
        "wsrep_auto_increment_control",
        "wsrep_causal_reads",
        "wsrep_certification_rules",
        "wsrep_certify_nonpk",
        "wsrep_debug",
        "wsrep_dirty_reads",
        "wsrep_forced_binlog_format",
        "wsrep_ignore_apply_errors",
        "wsrep_load_data_splitting",
        "wsrep_log_conflicts",
        "wsrep_max_ws_rows",
        "wsrep_max_ws_size",
        "wsrep_mode",
        "wsrep_osu_method",
        "wsrep_restart_slave",
        "wsrep_retry_autocommit",
        "wsrep_slave_fk_checks",
        "wsrep_slave_threads",
        "wsrep_slave_uk_checks",
        "wsrep_sync_wait",
        "wsrep_trx_fragment_size",
        "wsrep_trx_fragment_unit",
    }
)

#: The `wsrep_` options that users may set in MariaDB.
USER_WSREP: Final = _USER_WSREP_OF_BOTH | {
    "wsrep_gtid_domain_id",
    "wsrep_gtid_mode",
    "wsrep_mysql_replication_bundle",
    "wsrep_strict_ddl",
}

#: The same for Percona XtraDB Cluster 8.0, which refuses to start with an unknown option
#: (docs.percona.com/percona-xtradb-cluster/8.0/wsrep-system-index.html).
USER_WSREP_OF_PERCONA: Final = _USER_WSREP_OF_BOTH | {
    "wsrep_applier_fk_checks",
    "wsrep_applier_uk_checks",
    "wsrep_restart_replica",
    "wsrep_rsu_commit_timeout",
}

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.\-]*")
_GROUP = re.compile(r"\[([A-Za-z0-9_.\-]+)\s*\]\s*([#;].*)?")
#: A number or boolean followed by `;`, which starts no comment here: MariaDB reads such a boolean as false.
_COMMENTED = re.compile(r"(?i:[0-9]+[kmgtpe]?|on|off|true|false)\s*;")
_TYPOGRAPHIC = tuple("“”„‟\u2018\u2019\u201a«»")
#: MariaDB does not know these words as booleans, and turns the option off. A few options read them as a file.
_YES = re.compile(r"""(?i:['"]?(?:yes|y|enabled?)['"]?)\s*(?:#.*)?""")
_NAMES_A_FILE = frozenset({"log_bin", "relay_log"})


@dataclass(frozen=True, kw_only=True)
class Option:
    """One option of the text. `line` counts from 1, `value` is None for a bare name."""

    line: int
    group: str
    name: str
    value: str | None


def read(text: str) -> list[Option]:
    """Parse an option file into its options. `faults` says whether they are well-formed."""
    options: list[Option] = []
    group = ""
    for number, line in enumerate(map(str.strip, text.split("\n")), start=1):
        if line.startswith("["):
            match = _GROUP.fullmatch(line)
            group = match[1] if match else group or "?"
        elif line and line[0] not in "#;!":
            options.append(_option(number, group, line))
    return options


def refusal(line: int, reason: str) -> Problem:
    """Return the problem of a line. The reason never includes an option's value, which may be a password."""
    return Problem(key="database.myCnf", text=f"line {line} {reason}")


def plain_name(option: Option) -> str:
    """Return the option's name in its canonical spelling."""
    return option.name.lower().replace("-", "_").removeprefix("loose_")


def longest_idle_seconds(text: str) -> int:
    """Return the largest `wait_timeout` or `interactive_timeout` of an option file; 0 without any."""
    names = ("wait_timeout", "interactive_timeout")
    values = [option.value or "" for option in read(text) if plain_name(option) in names]
    found = [re.match(r"""['"]?([0-9]{1,20})([kmg]?)""", value.lower()) for value in values]
    return max((int(match[1]) * 1024 ** " kmg".index(match[2] or " ") for match in found if match), default=0)


def _option_fault(option: Option) -> str | None:
    value = option.value or ""
    if _NAME.fullmatch(option.name) is None:
        if not option.group:
            return "is not an option and comes before the first group: if it is a comment, begin it with #"
        return "is not an option: it must be name, or name = value"
    if not option.group:
        return "comes before the first group, such as [mysqld]"
    if _open_quote(value):
        return f"opens a quote after {option.name} and does not close it"
    if value.startswith(_TYPOGRAPHIC):
        return f"has a typographic quote after {option.name}; MariaDB knows ' and \" only"
    if _COMMENTED.match(value):
        return (
            f"has a ; after the value of {option.name}, which becomes part of the value: begin a comment"
            " with #"
        )
    if _YES.fullmatch(value) and option.name.lower().replace("-", "_") not in _NAMES_A_FILE:
        return f"would switch {option.name} off, since MariaDB does not know this word: write ON"
    if _LOST in value.partition("#")[0]:
        return f"has a corrupted character in the value of {option.name}, because its file was not in UTF-8"
    return None


def _line_fault(raw: str) -> str | None:
    if raw.strip().startswith("!"):
        return "includes other files, which the container does not have; put the options here"
    if len(raw.encode("utf-8", "surrogatepass")) > LONGEST_LINE_BYTES:
        return f"is longer than {LONGEST_LINE_BYTES} bytes, more than MariaDB reads at a time"
    if raw.lstrip().startswith(("#", ";")):
        return None
    if any(not character.isprintable() and character not in "\t\r" for character in raw):
        return "contains a control character or another invisible one"
    if "\r" in raw.rstrip("\r\n\t "):
        return "contains a carriage return"
    return None


def _option(number: int, group: str, line: str) -> Option:
    name, equals, value = line.partition("=")
    if not equals:
        name = line.partition("#")[0]
    return Option(line=number, group=group, name=name.strip(), value=value.strip() if equals else None)


def _open_quote(value: str) -> bool:
    if not value or value[0] not in "'\"":
        return False
    closing = re.match(r"""'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*\"""", value)
    return closing is None


def owned(
    name: str, *, user_wsrep: Set[str] = USER_WSREP, more: Mapping[str, str] = MappingProxyType({})
) -> str | None:
    """Return why users may not set an option, in any spelling; None if they may.

    The reason names the configuration key to use instead, if there is one. user_wsrep, more: the allowed and
    the additionally refused options of the flavor (settings/flavors.py).
    """
    ours = {**OWNED, **more}
    for candidate in _spellings(name):
        if candidate.startswith("wsrep") and candidate not in user_wsrep:
            return ours.get(candidate, OURS)
        if candidate in ours:
            return ours[candidate]
        if candidate in _WHOLE or candidate in user_wsrep:
            continue
        completed = [option for option in (*ours, "wsrep_") if option.startswith(candidate)]
        if completed:
            return f"it is an abbreviation of {completed[0]}: {ours.get(completed[0], OURS)}"
    return None


def is_about_tls(option: Option) -> bool:
    """Return whether an option, in any spelling, configures TLS for the server or for SST.

    Options in `OWNED_WITH_TLS` count even in a group for clients.
    """
    names = [*_spellings(option.name)]
    if option.group == "sst":
        return any(name.startswith(("ssl", "encrypt", "tca", "tcert", "tkey")) for name in names)
    is_for_clients = option.group.startswith("client") and option.group != "client-server"
    with_tls = {**OWNED_WITH_TLS, **OWNED_WITH_MEMBERS_TLS}
    return any(name.startswith("ssl") or name == "encrypt" for name in names) and not (
        is_for_clients and owned(option.name, more=with_tls) is None
    )


def _spellings(name: str) -> Iterator[str]:
    """Yield the normalised name, followed by its forms without each prefix that MariaDB strips."""
    rest = name.lower().replace("-", "_").lstrip("_")
    yield rest
    while True:
        prefix = next((prefix for prefix in _PREFIXES if rest.startswith(f"{prefix}_")), None)
        if prefix is None:
            return
        rest = rest[len(prefix) + 1 :].lstrip("_")
        if rest:
            yield rest


def faults(
    text: str, *, user_wsrep: Set[str] = USER_WSREP, more: Mapping[str, str] = MappingProxyType({})
) -> Iterator[Problem]:
    """Yield all reasons to refuse an option file, in line order. See `owned` for the keywords."""
    options = {option.line: option for option in read(text)}
    for number, raw in enumerate(text.split("\n"), start=1):
        if reason := _line_fault(raw):
            yield refusal(number, reason)
        if raw.strip().startswith("[") and not _GROUP.fullmatch(raw.strip()):
            yield refusal(number, "is not a group, such as [mysqld]")
        if not (option := options.get(number)):
            continue
        if reason := _option_fault(option):
            yield refusal(number, reason)
        if plain_name(option) == "wsrep_provider_options":
            continue  # checked in settings/provider_options.py
        reason = owned(option.name, user_wsrep=user_wsrep, more=more)
        if reason is not None and _NAME.fullmatch(option.name):
            yield refusal(number, f"sets {option.name}, which is not allowed: {reason}")
