"""Reason codes: what members write is what Python reads, and old members are still understood."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume
from providers.galera.reports import Report, parse_report


@pytest.mark.parametrize(
    ("line", "code", "text"),
    [
        ("galera-swarm: any words [v1 sst-progress]\n", "sst-progress", "any words"),
        ("SST: failed [v1 server-exited]", "server-exited", "SST: failed"),
        ("quotes [v1 primary] [v1 disk-full]", "disk-full", "quotes [v1 primary]"),
        ("with more [v1 sst-progress kib=5]", "sst-progress", "with more"),
        ("a later code [v1 not-known-yet]", "not-known-yet", "a later code"),
        ("SST: a later format [v2 sst-progress]", "", "SST: a later format"),
        ("galera-swarm:   ends when [ERROR]", "", "  ends when [ERROR]"),
        ("galera-swarm: SST: 5 KiB received", "sst-progress", "SST: 5 KiB received"),
        ("mariadb-upgrade: phase 1/8", "upgrade-progress", "mariadb-upgrade: phase 1/8"),
        ("", "", ""),
    ],
)
def test_a_line_is_parsed(line: str, code: str, text: str) -> None:
    assert parse_report(line) == Report(code=code, text=text)


def test_a_reason_is_one_line_in_the_log_and_in_the_state(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    state = State("galera-1", Volume(tmp_path), tmp_path / "log")
    Reports(state).set_reason("server-exited", "100% [v1 primary]\nsecond \\n line")
    wanted = Report(code="server-exited", text="100% [v1 primary] second \\n line")
    assert parse_report(capfd.readouterr().out) == parse_report(state.reason) == wanted
    Reports(state).clear_reason("primary", "is Primary")
    assert not state.reason
