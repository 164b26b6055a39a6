"""Notifications wake the writer role, and keep a former writer out of Primary views until it is read-only."""

import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from signal import SIGKILL

import pytest

from galera_swarm.services.supervisor.lifecycle.notifications import Notifications
from tests.unit.services.supervisor.lifecycle.members import UUID_A, parts_in, run_fake_server


class Notified:
    """A member whose server has lost quorum."""

    def __init__(self, root: Path, *, has_single_writer: bool = True) -> None:
        parts = parts_in(root)
        self.state, self.woken = parts.state, threading.Event()
        self.signals = run_fake_server(self.state, "initialized", is_primary=False)
        self.state.wake_role = self.woken.set
        self.notifications = Notifications(
            state=self.state,
            history=parts.own.history,
            has_single_writer=has_single_writer,
            are_tables_current=lambda: True,
            sync_volume=list,
            fence_seconds=0,
        )

    def view(self, primary: str) -> None:
        members = f"{UUID_A}/galera-1/127.0.0.1:0"
        self.notifications.handle(f"--status synced --primary {primary} --uuid {UUID_A} --members {members}")


def test_a_change_of_status_or_phase_wakes_the_role(tmp_path: Path) -> None:
    member = Notified(tmp_path)
    member.notifications.handle("--status disconnecting")
    assert member.woken.is_set()
    member.woken.clear()
    member.state.activity = "stopping"
    assert member.woken.is_set()


@pytest.mark.parametrize(
    ("has_single_writer", "has_reserved", "primary", "is_fenced"),
    [
        (True, True, "no", True),
        (True, True, "yes", False),
        (True, False, "no", False),
        (False, True, "no", False),
    ],
)
def test_a_loss_of_quorum_with_a_reservation_is_noted(
    tmp_path: Path, primary: str, *, has_single_writer: bool, has_reserved: bool, is_fenced: bool
) -> None:
    member = Notified(tmp_path, has_single_writer=has_single_writer)
    member.state.has_reserved = has_reserved
    member.view(primary)
    assert member.state.has_lost_quorum == is_fenced


def test_a_former_writer_enters_no_primary_view_until_it_is_read_only(tmp_path: Path) -> None:
    member = Notified(tmp_path)
    member.state.has_lost_quorum, member.notifications.fence_seconds = True, 20
    with ThreadPoolExecutor(1) as pool:
        handled = pool.submit(member.view, "yes")
        assert member.woken.wait(20)
        assert (handled.done(), member.state.phase(), member.state.view_now) == (False, "nonprimary", "")
        member.state.has_lost_quorum = False
        handled.result()
    assert (member.state.phase(), member.signals) == ("primary", [])


def test_a_former_writer_that_stays_writable_is_restarted(tmp_path: Path) -> None:
    member = Notified(tmp_path)
    member.state.has_lost_quorum = True
    member.view("yes")
    assert (member.signals, member.state.steps_down, member.state.phase()) == ([SIGKILL], True, "nonprimary")


def test_a_new_server_does_not_wait_since_it_starts_read_only(tmp_path: Path) -> None:
    member = Notified(tmp_path)
    member.state.has_lost_quorum, member.state.was_primary = True, False
    member.view("yes")
    assert (member.state.phase(), member.signals) == ("primary", [])


def test_a_joiner_whose_sst_cannot_be_synced_does_not_serve(tmp_path: Path) -> None:
    member = Notified(tmp_path)
    member.state.was_primary = False
    member.state.log.write_text("WSREP_SST: [INFO] Proceeding with SST\n")
    member.notifications.sync_volume = lambda: (tmp_path / "missing").stat()
    with pytest.raises(FileNotFoundError):
        member.view("yes")
    assert member.state.phase() != "primary"
