"""The answers on the health port, from the files that the scripts have written."""

from pathlib import Path

import pytest

from galera_swarm.services.supervisor.member import View, parse_view
from galera_swarm.services.supervisor.run_files import READ_ONLY
from tests.unit.services.galera.views import FIRST, SECOND, THIRD
from tests.unit.services.supervisor.fakes import BALANCER, FakeMember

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
        ("/writer", {"writer": ""}, "200 Synced"),
        ("/", {"serves": "1 no read only"}, "503 read only"),
        ("/writer", {"serves": "1 no read only", "writer": ""}, "503 read only"),
        ("/writer", {"serves": "1 spare desynced", "writer": ""}, "203 desynced, but no other member serves"),
        ("/writer", {"serves": "1 spare desynced"}, f"404 desynced, {_OLDER}"),
        ("/", {"serves": "1 spare desynced", "status": "donor no u"}, "503 nonprimary"),
        ("/", {"serves": "1 behind far behind"}, "404 far behind"),
        ("/", {"draining": "handing-over"}, "404 draining"),
        ("/writer", {"draining": "handing-over", "writer": ""}, "200 Synced"),
        ("/writer", {"draining": "handing-over"}, f"404 Synced, {_OLDER}"),
        ("/writer", {"draining": "leaving", "writer": ""}, "404 draining"),
        ("/reserved", {}, "202 free"),
        ("/reserved", {"phase": "stopping", "reserved": ""}, "409 reserved"),
        ("/writer", {"phase": "parked", "writer": ""}, "503 parked"),
        ("/", {"status": "synced no u"}, "503 nonprimary"),
        ("/", {"status": "donor yes u", "serves": "1 yes Donor"}, "200 Donor"),
        ("/", {"status": "joined yes u"}, "503 joining"),
        ("/", {"serves": ""}, "503 no answer over SQL yet"),
        ("/writer", {"writer": "", "lost-quorum": ""}, f"404 Synced, {_OLDER}"),
        ("/reader", {}, "200 Synced"),
        ("/reader", {"writer": ""}, "404 Synced, but it takes the writes"),
        ("/metrics", {"phase": "parked"}, "200 some metrics"),
    ],
)
def test_the_health_check_response(tmp_path: Path, path: str, notes: dict[str, str], output: str) -> None:
    assert FakeMember(tmp_path, is_enforced=False, **notes).answer(path) == output


@pytest.mark.parametrize(("path", "output"), [("/writer", "410 no longer the writer"), ("/", "200 Synced")])
def test_only_the_writer_ports_sessions_are_cut(tmp_path: Path, path: str, output: str) -> None:
    member = FakeMember(tmp_path, writer="")
    member.answer("/writer")
    for member.clock.now in (0, 6):
        member.role.act(member.files.observe(), {("old", "/"): 200})
    assert member.answer(path) == output


@pytest.mark.parametrize(
    ("path", "notes", "status"),
    [("/writer", {"writer": ""}, "200"), ("/writer", {}, "404"), ("/", {"writer": ""}, "404")],
)
def test_a_locked_writer_takes_writes_but_no_readers(
    tmp_path: Path, path: str, notes: dict[str, str], status: str
) -> None:
    member = FakeMember(tmp_path, is_enforced=False, stalled="404 paused", locked="yes", **notes)
    assert member.answer(path).startswith(status)


@pytest.mark.parametrize("path", ["/", "/writer"])
@pytest.mark.parametrize("status", ["200", "404", "503"])
def test_load_balancers_see_the_stall(tmp_path: Path, path: str, status: str) -> None:
    assert FakeMember(tmp_path, writer="", stalled=f"{status} disk-full").answer(path).startswith(status)


@pytest.mark.parametrize("phase", ["joining", "parked"])
def test_members_advertise_their_support_for_events(tmp_path: Path, phase: str) -> None:
    assert FakeMember(tmp_path, phase=phase).answer("/events").startswith("202 ")


@pytest.mark.parametrize(("last", "status"), [("yes Synced", "200"), ("no read only", "503")])
def test_the_last_poll_counts_however_old_it_is(tmp_path: Path, last: str, status: str) -> None:
    assert FakeMember(tmp_path, serves=f"1 {last}").answer("/").startswith(status)


def test_the_last_poll_does_not_count_for_the_next_server(tmp_path: Path) -> None:
    member = FakeMember(tmp_path)
    assert member.answer("/") == "200 Synced"
    (tmp_path / "serves").unlink()
    assert member.answer("/") == "503 no answer over SQL yet"


def test_each_poll_is_recorded_with_its_status(tmp_path: Path) -> None:
    member = FakeMember(tmp_path, writer="")
    member.answer("/")
    assert not member.balancers.seek_writer()
    member.answer("/writer")
    assert member.balancers.seek_writer()
    assert not member.balancers.are_paused("/writer")
    member.note(draining="leaving")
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
    member = FakeMember(tmp_path, writer="")
    member.answer("/writer")
    assert member.answer("/leaving") == "202 closing the sessions of this load balancer"
    assert member.seen == [BALANCER]
    assert member.balancers.seek_writer()


def test_only_addresses_are_reported_as_peers(tmp_path: Path) -> None:
    member = FakeMember(tmp_path)
    (member.files.keep_dir / "peers").mkdir(parents=True)
    for name, text in (("m1", "10.0.0.1\n"), ("m2", "\n"), ("m3", "10.0.0.3\n")):
        (member.files.keep_dir / "peers" / name).write_text(text)
    assert member.answer("/peers") == "200 10.0.0.1,10.0.0.3"


@pytest.mark.parametrize(
    ("address", "status", "seen"), [(BALANCER, "200", ["read-only 17"]), ("172.16.100.9", "503", [])]
)
def test_only_a_load_balancer_makes_a_session_read_only(tmp_path: Path, address, status, seen) -> None:
    member = FakeMember(tmp_path, writer="")
    member.answer("/writer")
    assert (member.answer("/fallback/17", address=address)[:3], member.seen) == (status, seen)


@pytest.mark.parametrize(
    ("notes", "seconds", "status"),
    [
        ({"writer": ""}, 6, "410"),
        ({"writer": ""}, 4, "404"),
        ({"writer": "", READ_ONLY: ""}, 6, "404"),
        ({}, 6, "200"),
    ],
)
def test_the_readers_that_stay_on_a_new_writer_are_cut(tmp_path, notes, seconds, status) -> None:
    member = FakeMember(tmp_path, **notes)
    member.clock.now += seconds
    assert member.answer("/reader")[:3] == status
