"""The answers on the health port, from the member's state."""

from pathlib import Path
from typing import Any

import pytest

from galera_swarm.services.supervisor.member import Drain, Mark, View, parse_view
from galera_swarm.services.supervisor.rules import Stage
from galera_swarm.services.supervisor.state import OfRun
from tests.unit.services.supervisor.fakes import (
    BALANCER,
    FakeMember,
    credential,
    notified,
    polled,
)

# Version 1 UUIDs like Galera's: FIRST is the oldest, although its first characters sort highest.
FIRST = "fffffff0-e5b0-11f1-8e0a-3f2f5b1c7d10/m3/172.16.100.9:3306"
SECOND = "0000000a-e5b1-11f1-8e0a-3f2f5b1c7d11/m1/172.16.100.4:3306"
THIRD = "6a8eae43-e5b1-11f1-a31f-ba66fdf77324/m2/172.16.100.7:3306"
_OLDER = "but an older member takes the writes"


@pytest.mark.parametrize("members", [f"{FIRST},{SECOND},{THIRD}", f"{THIRD},-,{SECOND},nonsense,{FIRST}"])
@pytest.mark.parametrize(
    ("member", "view"),
    [
        ("m3", View((), ("172.16.100.4", "172.16.100.7"))),
        ("m1", View(("172.16.100.9",), ("172.16.100.7",))),
        ("m2", View(("172.16.100.9", "172.16.100.4"), ())),
    ],
)
def test_members_are_sorted_by_the_time_of_joining(members: str, member: str, view: View) -> None:
    assert parse_view(members, member) == view


@pytest.mark.parametrize(
    ("path", "notes", "output"),
    [
        ("/", {}, "200 Synced"),
        ("/anything", {}, "200 Synced"),
        ("/writer", {}, f"404 Synced, {_OLDER}"),
        ("/writer", {"stage": Stage.WRITER}, "200 Synced"),
        ("/", {"last_poll": polled("no read only")}, "503 read only"),
        ("/writer", {"last_poll": polled("no read only"), "stage": Stage.WRITER}, "503 read only"),
        (
            "/writer",
            {"last_poll": polled("spare desynced"), "stage": Stage.WRITER},
            "203 desynced, but no other member serves",
        ),
        ("/writer", {"last_poll": polled("spare desynced")}, f"404 desynced, {_OLDER}"),
        ("/", {"last_poll": polled("spare desynced"), "notified": notified("donor no")}, "503 nonprimary"),
        ("/", {"last_poll": polled("behind far behind")}, "404 far behind"),
        ("/", {"drain": Drain.READERS}, "404 draining"),
        ("/writer", {"drain": Drain.READERS, "stage": Stage.WRITER}, "200 Synced"),
        ("/writer", {"drain": Drain.READERS}, f"404 Synced, {_OLDER}"),
        ("/writer", {"drain": Drain.ALL, "stage": Stage.WRITER}, "404 draining"),
        ("/reserved", {}, "202 free"),
        ("/reserved", {"activity": "stopping", "stage": Stage.RESERVED}, "409 reserved"),
        ("/writer", {"activity": "parked", "stage": Stage.WRITER}, "503 parked"),
        ("/", {"notified": notified("synced no")}, "503 nonprimary"),
        ("/", {"notified": notified("donor yes"), "last_poll": polled("yes Donor")}, "200 Donor"),
        ("/", {"notified": notified("joined yes")}, "503 joining"),
        ("/", {"last_poll": OfRun().last_poll}, "503 no answer over SQL yet"),
        ("/writer", {"stage": Stage.WRITER, "has_lost_quorum": True}, f"404 Synced, {_OLDER}"),
        ("/reader", {}, "200 Synced"),
        ("/reader", {"stage": Stage.WRITER}, "404 Synced, but it takes the writes"),
        ("/metrics", {"activity": "parked"}, "200 some metrics"),
    ],
)
def test_the_health_check_response(tmp_path: Path, path: str, notes: dict[str, Any], output: str) -> None:
    assert FakeMember(tmp_path, is_enforced=False, **notes).answer(path) == output


@pytest.mark.parametrize(("path", "output"), [("/writer", "410 no longer the writer"), ("/", "200 Synced")])
def test_only_the_writer_ports_sessions_are_cut(tmp_path: Path, path: str, output: str) -> None:
    member = FakeMember(tmp_path, stage=Stage.WRITER)
    member.answer("/writer")
    for member.clock.now in (0, 6):
        member.role.act(member.state.observe(), {("old", "/"): 200})
    assert member.answer(path) == output


@pytest.mark.parametrize(
    ("path", "notes", "status"),
    [
        ("/writer", {"stage": Stage.WRITER}, "200"),
        ("/writer", {}, "404"),
        ("/", {"stage": Stage.WRITER}, "404"),
    ],
)
def test_a_locked_writer_takes_writes_but_no_readers(
    tmp_path: Path, path: str, notes: dict[str, Any], status: str
) -> None:
    member = FakeMember(tmp_path, is_enforced=False, stall=(404, "paused"), lock_spares_writer=True, **notes)
    assert member.answer(path).startswith(status)


@pytest.mark.parametrize("path", ["/", "/writer"])
@pytest.mark.parametrize("status", ["200", "404", "503"])
def test_load_balancers_see_the_stall(tmp_path: Path, path: str, status: str) -> None:
    assert (
        FakeMember(tmp_path, stage=Stage.WRITER, stall=(int(status), "disk-full"))
        .answer(path)
        .startswith(status)
    )


@pytest.mark.parametrize("phase", ["joining", "parked"])
def test_members_advertise_their_support_for_events(tmp_path: Path, phase: str) -> None:
    assert FakeMember(tmp_path, activity=phase).answer("/events").startswith("202 ")


@pytest.mark.parametrize(("last", "status"), [("yes Synced", "200"), ("no read only", "503")])
def test_the_last_poll_counts_however_old_it_is(tmp_path: Path, last: str, status: str) -> None:
    assert FakeMember(tmp_path, last_poll=polled(last)).answer("/").startswith(status)


def test_the_last_poll_does_not_count_for_the_next_server(tmp_path: Path) -> None:
    member = FakeMember(tmp_path)
    assert member.answer("/") == "200 Synced"
    member.state.begin_run()
    member.note(notified=notified("synced yes"))
    assert member.answer("/") == "503 no answer over SQL yet"


def test_each_poll_is_recorded_with_its_status(tmp_path: Path) -> None:
    member = FakeMember(tmp_path, stage=Stage.WRITER)
    member.answer("/")
    assert not member.balancers.seek_writer()
    member.answer("/writer")
    assert member.balancers.seek_writer()
    assert not member.balancers.are_paused("/writer")
    member.note(drain=Drain.ALL)
    member.answer("/writer")
    assert member.balancers.are_paused("/writer")
    member.balancers_clock.now = 6
    assert not member.balancers.seek_writer()


@pytest.mark.parametrize(
    ("state", "is_used"),
    [("NOLB; scur=0/9", False), ("NOLB; scur=1/9", True), ("UP; scur=0/9", True), ("", False)],
)
def test_a_load_balancer_reports_its_sessions(tmp_path: Path, state: str, *, is_used: bool) -> None:
    member = FakeMember(tmp_path)
    member.answer("/writer", {"x-haproxy-server-state": state})
    assert member.balancers.use_writer_port() == is_used


def test_a_check_without_a_state_leaves_the_sessions_as_reported(tmp_path: Path) -> None:
    member = FakeMember(tmp_path)
    member.answer("/writer", {"x-haproxy-server-state": "NOLB; scur=1/9"})
    member.answer("/writer")
    assert member.balancers.use_writer_port()


def test_a_leaving_load_balancer_is_drained_and_still_needs_a_writer(tmp_path: Path) -> None:
    member = FakeMember(tmp_path, stage=Stage.WRITER)
    member.answer("/writer")
    assert member.answer("/leaving") == "202 closing the sessions of this load balancer"
    assert member.seen == [BALANCER]
    assert member.balancers.seek_writer()


def test_only_addresses_are_reported_as_peers(tmp_path: Path) -> None:
    member = FakeMember(tmp_path)
    (member.state.volume.keep / "peers").mkdir(parents=True)
    for name, text in (("m1", "10.0.0.1\n"), ("m2", "\n"), ("m3", "10.0.0.3\n")):
        (member.state.volume.keep / "peers" / name).write_text(text)
    assert member.answer("/peers") == "200 10.0.0.1,10.0.0.3"


@pytest.mark.parametrize(
    ("credential_of", "status", "seen"),
    [(BALANCER, "200", ["read-only 17"]), ("172.16.100.9", "503", []), (None, "503", [])],
)
def test_only_a_load_balancer_makes_a_session_read_only(tmp_path: Path, credential_of, status, seen) -> None:
    member = FakeMember(tmp_path, stage=Stage.WRITER)
    member.answer("/writer")  # Anybody can send this.
    headers = {"balancer": credential(credential_of)} if credential_of else {}
    assert (member.answer("/fallback/17", headers)[:3], member.seen) == (status, seen)
    assert not member.balancers.authenticated(), "its sessions have no PROXY header"


@pytest.mark.parametrize(
    ("notes", "seconds", "status"),
    [
        ({"stage": Stage.WRITER}, 6, "410"),
        ({"stage": Stage.WRITER}, 4, "404"),
        ({"stage": Stage.WRITER, "mark": Mark.NEW}, 6, "404"),
        ({}, 6, "200"),
    ],
)
def test_the_readers_that_stay_on_a_new_writer_are_cut(tmp_path, notes, seconds, status) -> None:
    member = FakeMember(tmp_path, **notes)
    member.clock.now += seconds
    assert member.answer("/reader")[:3] == status
