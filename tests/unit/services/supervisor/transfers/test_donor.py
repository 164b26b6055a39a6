"""Which state transfers a donor aborts, and when one without a joiner restarts."""

import os
import signal
import subprocess

import pytest

from galera_swarm.services.supervisor.transfers import scripts
from galera_swarm.services.supervisor.transfers.donor import DonorState, Transfers
from galera_swarm.services.supervisor.transfers.rules import holder_of
from tests.unit.services.supervisor.fakes import (
    LOST,
    FakeMember,
    FakePeers,
    FakeSession,
    notified,
)

US, JOINER = "aaaaaaaa/galera-1/10.0.0.1:3306", "cccccccc/galera-3/10.0.0.3:3306"
BACK, OTHER = "dddddddd/galera-3/10.0.0.3:3306", "eeeeeeee/galera-30/10.0.0.30:3306"
HERE, LEFT, AGAIN = [f"{US},{JOINER}"], [US, f"{US},{JOINER}"], [f"{US},{BACK}", US, f"{US},{JOINER}"]


@pytest.mark.parametrize(
    ("views", "holder"),
    [
        (HERE, "cccccccc"),
        (AGAIN, "dddddddd"),
        (LEFT, "gone"),
        ([f"{US},{OTHER}", *LEFT], "gone"),
        ([f"{US},{OTHER}"], ""),
        ([], ""),
    ],
)
def test_the_member_at_the_joiners_address(views, holder):
    assert holder_of("10.0.0.3", views) == holder


@pytest.mark.parametrize(
    ("address", "views", "signals"),
    [
        ("10.0.0.3", [HERE] * 20, []),
        ("10.0.0.3", [HERE] * 5 + [LEFT] * 4, ["SIGTERM 8"]),
        ("10.0.0.3", [LEFT] * 4, ["SIGTERM 3"]),
        ("10.0.0.3", [HERE] * 5 + [LEFT] * 3 + [HERE] * 20, []),
        ("10.0.0.3", [HERE] * 5 + [AGAIN] * 4, ["SIGTERM 8"]),
        ("10.0.0.3", [HERE] * 5 + [LEFT] * 2 + [AGAIN] * 2, ["SIGTERM 8"]),
        ("10.0.0.3", [HERE] * 5 + [LEFT] * 8, ["SIGTERM 8", "SIGKILL 11", "SIGKILL 12"]),
        pytest.param("192.0.2.7", [HERE] * 5 + [LEFT] * 20, [], id="the user's wsrep_sst_receive_address"),
    ],
)
def test_when_a_transfer_is_aborted(tmp_path, monkeypatch, address, views, signals):
    member, sent = FakeMember(tmp_path, notified=notified("donor yes")), []
    monkeypatch.setattr(scripts, "joiners", lambda _: {7: address})
    monkeypatch.setattr(scripts, "abort", lambda _, signal: sent.append(f"{signal.name} {member.clock.now}"))
    transfers = Transfers(member.state, member.clock)
    for member.clock.now, recent in enumerate(views):
        member.note(recent_views=recent)
        transfers.turn()
    assert (sent, member.state.joiner) == (signals, address)
    member.note(notified=notified("synced yes"))
    transfers.turn()
    assert member.state.joiner == address, "a script may outlast the donor's state"
    monkeypatch.setattr(scripts, "joiners", lambda _: {})
    transfers.turn()
    assert member.state.joiner == ""


#: The script of a transfer that waits for its connection.
FAKE_SCRIPT = """#!/bin/bash
trap 'echo cleaned' EXIT
set -eo pipefail # The second stage may end normally before its signal arrives.
sleep 30 | (echo waits && exec cat >/dev/null)
"""


@pytest.mark.parametrize(
    ("method", "role", "address", "joiner"),
    [
        ("galera_swarm", "donor", "10.0.0.3:4444/xtrabackup_sst//1", "10.0.0.3"),
        ("xtrabackup-v2", "donor", "CN:word@10.0.0.3:4444/xtrabackup_sst//1", "10.0.0.3"),
        ("galera_swarm", "joiner", "10.0.0.3", None),
    ],
)
def test_an_aborted_transfers_script_cleans_up(tmp_path, method, role, address, joiner):
    """This process is the server."""
    (script := tmp_path / f"wsrep_sst_{method}").write_text(FAKE_SCRIPT)
    command = f"bash {script} --role '{role}' --address '{address}' --gtid 'u:1'; exit $?"
    with subprocess.Popen(
        ["sh", "-c", command], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    ) as transfer:
        transfer.stdout.readline()
        found = scripts.joiners(os.getpid())
        scripts.abort(transfer.pid, signal.SIGTERM)
        assert (transfer.stdout.read(), bool(transfer.wait())) == ("cleaned\n", True)
    assert found.get(transfer.pid) == joiner
    assert scripts.joiners(os.getpid()) == {}


OLDER, YOUNGER = "fffffff0-e5b0-11f1-8e0a-3f2f5b1c7d10", "0000000a-e5b1-11f1-8e0a-3f2f5b1c7d11"
PAUSED = "WSREP: Provider paused at 7cfd9924-fbda-11f1-9200-e28b48c4bc0d:5 (12)\n"
PAUSING = "WSREP: Desyncing and pausing the provider\nWSREP: pause\n"  # It waits for what is being applied.
RESUMED = "WSREP: resuming provider at 12\n"
JOINED = {"notified": notified("joined yes")}


@pytest.mark.parametrize(
    ("differs", "seconds"),
    [
        ({}, 11),
        ({"view": f"{YOUNGER}/m2/own:1,{OLDER}/m1/other:1"}, 15),
        ({"view": f"{OLDER}/m2/own:1"}, None),
        ({"log": PAUSED + RESUMED}, 11),
        ({"log": PAUSING}, None),
        ({"log": PAUSING + PAUSED + RESUMED}, 11),
        ({"log": PAUSED}, None),
        ({"log": PAUSED + RESUMED + PAUSED}, None),
        ({"notified": notified("synced yes")}, None),
        ({"notified": notified("joined no")}, None),
        (JOINED, 11),
        ({"joiner": "172.16.100.4"}, None),
        ({"sql": [("wsrep_local_state", "2"), ("wsrep_desync", "ON")]}, None),
        ({"sql": [("wsrep_local_state", "3")]}, None),
        ({"sql": [("wsrep_local_state", "2"), ("wsrep_local_recv_queue", "500")]}, None),
        ({"sql": LOST}, None),
        ({"health": 404}, None),
        ({"health": 503}, None),
        (JOINED | {"health": 503}, 11),  # Its joiner still waits for it.
        (JOINED | {"outside": True}, None),
        (JOINED | {"outside": True, "peers": "parked joining"}, 11),
        (JOINED | {"outside": True, "peers": ""}, None),
        ({"outside": True, "peers": "parked joining"}, None),  # It is the only member that serves.
    ],
)
def test_when_a_donor_without_a_joiner_restarts_its_server(tmp_path, differs, seconds):
    view = f"{YOUNGER}/m1/other:1,{OLDER}/m2/own:1"
    case = {
        "notified": notified("donor yes"),
        "joiner": "",
        "log": "",
        "view": view,
        "sql": [("wsrep_local_state", "2")],
    }
    case |= {"health": 200, "outside": False, "peers": "parked primary"} | differs
    member = FakeMember(
        tmp_path,
        notified=case["notified"],
        joiner=case["joiner"],
        view_now=f"u {case['view']}",
    )
    member.state.log.write_text(case["log"])
    peers = FakePeers(*(f"phase={phase}" for phase in case["peers"].split()), is_one_outside=case["outside"])
    restarts = []

    def restart():
        restarts.append(member.clock.now)
        member.state.server_pid = 0

    donor = DonorState(
        member.state,
        FakeSession({"SHOW": case["sql"]}),
        peers,
        lambda others: [case["health"]] * len(others),
        member.clock,
        restart,
    )
    for member.clock.now in (1, 2, 10, 11, 14, 15, 30):
        donor.turn()
    assert restarts == ([seconds] if seconds else [])
    assert member.state.log.read_text().count("restarting") == bool(seconds)
