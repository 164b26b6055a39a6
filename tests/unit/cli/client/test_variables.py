"""Tests which variables count as changed, and what the warning advises."""

import re

import pytest

from galera_swarm.cli.client.variables import READ, Changed, changed_variables, options_in, variable_warning
from galera_swarm.workstation.checkout import SOURCE


def row(value: str, default: str = "", *, is_text: bool = False, has_option: bool = True) -> str:
    return f"{is_text:d} {has_option:d} {value.encode().hex()} {default.encode().hex()}"


@pytest.mark.parametrize(
    ("name", "read", "options", "expected"),
    [
        ("max_allowed_packet", row("67108864", "16777216"), {}, ("67108864", "max_allowed_packet")),
        ("max_allowed_packet", row("16777216", "16777216"), {}, None),
        ("max_allowed_packet", row("67108864", "16777216"), {"loose-max-allowed-packet": "64m"}, None),
        ("wait_timeout", row("28800", "28800"), {"wait_timeout": "60"}, ("28800", "wait_timeout")),
        ("long_query_time", row("2.000000", "10.000000"), {"long_query_time": "2"}, None),
        ("general_log", row("ON", "OFF"), {"general-log": "1"}, None),
        ("sql_mode", row("ANSI_QUOTES,NO_ZERO_DATE"), {"sql_mode": "no_zero_date,ansi_quotes"}, None),
        ("init_connect", row("DO 'a'", is_text=True), {"init_connect": "DO 'A'"}, ("DO 'a'", "init_connect")),
        ("time_zone", row("+09:00", "SYSTEM", has_option=False), {}, ("+09:00", "default_time_zone")),
        ("time_zone", row("+09:00", "SYSTEM", has_option=False), {"default-time-zone": "+09:00"}, None),
        ("autocommit", row("OFF", "ON", has_option=False), {}, ("OFF", "autocommit")),
        ("foreign_key_checks", row("OFF", "ON", has_option=False), {}, ("OFF", "")),
        ("a_plugins_token", row("hunter2", is_text=True), {}, ("...", "a_plugins_token")),
    ],
)
def test_changed(name: str, read: str, options: dict[str, str], expected: tuple[str, str] | None) -> None:
    assert changed_variables({name: read}, options) == ((Changed(name, *expected),) if expected else ())


@pytest.mark.parametrize(
    ("changed", "advice"),
    [
        (Changed("time_zone", "+09:00", "default_time_zone"), "\n  default_time_zone = +09:00"),
        (Changed("sql_mode", "", "sql_mode"), '\n  sql_mode = ""'),
        (Changed("init_connect", 'DO "#"\n\x1b', "init_connect"), r'  init_connect = "DO \"#\"\n\x1b"'),
        (Changed("max_connections", "500", "max_connections"), "set database.maxConnections"),
        (Changed("binlog_format", "MIXED", "binlog_format"), "cannot set it"),
        (Changed("foreign_key_checks", "OFF", ""), "cannot set it"),
    ],
)
def test_advice(changed: Changed, advice: str) -> None:
    assert advice in variable_warning(changed, ["galera-1"])


def test_what_the_replication_agent_sets_is_not_reported() -> None:
    agent = (SOURCE / "galera_swarm/services/replication/replication_agent/replica.py").read_text()
    names = re.findall(r"GLOBAL (\w+) =", agent)
    (exempt,) = re.findall(r"NOT REGEXP '(.*)'", READ)
    assert names
    assert [name for name in names if not re.search(exempt, name)] == []


def test_the_last_option_of_a_name_wins() -> None:
    lines = ["--max_connections=1", "--skip-ssl", "--init_connect=SET a=1", "rest", "--max_connections=2"]
    assert options_in(lines) == {"max_connections": "2", "skip-ssl": "ON", "init_connect": "SET a=1"}
