"""`wsrep_provider_options` in `database.myCnf`: only those that cannot break membership or recovery.

The server takes just the last such line, which is ours. So the user's options are merged into that one.
"""

import re
from collections.abc import Iterator
from typing import Final

from galera_swarm.settings import my_cnf
from galera_swarm.settings.problems import Problem

NAME: Final = "wsrep_provider_options"
_COUNT = (r"[1-9][0-9]{0,5}", "a number from 1 to 999999")
_SWITCH = (r"(?i:yes|no|on|off|true|false|1|0)", "yes or no")
#: Each with the pattern of its value, and the same in words.
ALLOWED: Final = {
    "cert.log_conflicts": _SWITCH,
    "cert.optimistic_pa": _SWITCH,
    "evs.send_window": _COUNT,
    "evs.user_send_window": _COUNT,
    "gcache.keep_pages_size": (r"[0-9]{1,12}[KMG]?", "a size, such as 512M"),
    "gcache.page_size": (r"[1-9][0-9]{0,3}M|[1-9]G", "a size, such as 128M"),
    "gcs.fc_factor": (r"0(\.[0-9]+)?|1(\.0+)?", "between 0 and 1"),
    "gcs.fc_limit": _COUNT,
    "gcs.fc_master_slave": _SWITCH,
    "gcs.fc_single_primary": _SWITCH,
}
_SET_BY_KEY: Final = {
    "gcache.size": "use database.gcacheMb",
    "gmcast.segment": "it follows from the servers' datacenters",
    **dict.fromkeys(
        ("evs.suspect_timeout", "evs.inactive_timeout", "evs.install_timeout", "gmcast.peer_timeout"),
        "use database.failureDetection",
    ),
}
_VALUE = re.compile(r"""(?:"([^"]*)"|'([^']*)'|([^"'#]*))\s*(?:#.*)?""")


def _lines(text: str) -> list[my_cnf.Option]:
    return [option for option in my_cnf.read(text) if my_cnf.plain_name(option) == NAME]


def _pairs(option: my_cnf.Option) -> dict[str, str]:
    found = _VALUE.fullmatch(option.value or "")
    listed = "".join(found.groups("")) if found else option.value or ""
    parts = [part.partition("=") for part in listed.split(";") if part.strip()]
    return {key.strip(): value.strip() for key, _, value in parts}


def chosen(text: str) -> dict[str, str]:
    """Return the provider options of an option file that has no faults."""
    return {key: value for option in _lines(text) for key, value in _pairs(option).items()}


def faults(text: str) -> Iterator[Problem]:
    """Yield why the provider options of an option file are refused."""
    for index, option in enumerate(_lines(text)):
        if index or option.group.lower() not in my_cnf.SERVER_GROUPS:
            yield my_cnf.refusal(option.line, f"sets {NAME}, which must be a single line in [mysqld]")
        pairs = _pairs(option)
        whole, own = (pairs.get(f"evs.{name}_window", "") for name in ("send", "user_send"))
        if (whole or own) and not (whole.isdecimal() and own.isdecimal() and int(own) <= int(whole)):
            message = "must set both evs.send_window and an evs.user_send_window that is no larger"
            yield my_cnf.refusal(option.line, message)
        for key, value in pairs.items():
            if key not in ALLOWED:
                reason = _SET_BY_KEY.get(key, f"the allowed ones are {', '.join(ALLOWED)}")
                message = f"sets the provider option {key}, which is not allowed: {reason}"
                yield my_cnf.refusal(option.line, message)
            elif not re.fullmatch(ALLOWED[key][0], value):
                yield my_cnf.refusal(option.line, f"sets {key}, which must be {ALLOWED[key][1]}")
