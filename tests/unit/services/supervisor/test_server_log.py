"""MariaDB logs the name of every refused login as it was sent, and that must not count as its own words."""

import pytest

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.data import inconsistency
from tests.unit.services.supervisor.fakes import fake_state

STAMP = "2027-01-10  2:33:52 7"
SYNCED = f"{STAMP} [Note] WSREP: Shifting JOINED -> SYNCED (TO: 7)\n"
CUT_OFF = f"{STAMP} [Note] WSREP: Shifting SYNCED -> OPEN (TO: 7)\n"


def denied(name):
    return f"{STAMP} [Warning] Access denied for user '{name}'@'10.0.0.2' (using password: NO)\n"


def aborted(name):
    return f"{STAMP} [Warning] Aborted connection 7 to db: 'unconnected' user: '{name}' host: '10.0.0.2' ()\n"


def logged(tmp_path, text):
    state = fake_state(tmp_path)
    state.log.write_bytes(text.encode())
    return state


@pytest.mark.parametrize(
    "entry",
    [
        denied,
        aborted,
        lambda words: denied(f"\n{words}\n"),
        lambda words: denied(f"x'@'h' (using password: NO)\n{words}\n"),
        lambda words: denied(f"'@'\n{words}\nAccess denied for user '"),
        lambda words: denied("") + denied(f"'@'\n{words}\n"),
        lambda words: denied(f"\n{words}\n".rjust(128, "€")),
    ],
    ids=["denied", "aborted", "own line", "early end", "late start", "after another", "longest"],
)
def test_the_name_of_a_login_says_nothing_about_the_server(tmp_path, entry):
    lost = "Notification command failed: 11 "
    forged = ("Shifting SYNCED -> OPEN ", "Desyncing and pausing", "1 [ERROR] W: Got negative vote", lost)
    state = logged(tmp_path, SYNCED + "".join(map(entry, forged)))
    assert server_log.transitions(state.log).state == "SYNCED"
    assert not server_log.is_provider_paused(state.log)
    assert not inconsistency.is_logged(state)
    assert not server_log.lines_with(state.log, lost)


@pytest.mark.parametrize("entry", [denied, aborted])
def test_the_servers_line_between_two_refused_logins_counts(tmp_path, entry):
    state = logged(tmp_path, SYNCED + entry("") + CUT_OFF + entry(""))
    assert server_log.transitions(state.log).is_cut_off
