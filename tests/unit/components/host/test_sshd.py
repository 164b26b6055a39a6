"""The SSH daemon of an ordered server."""

from pathlib import Path

import pytest

from tests.unit.components.host.bash import RECORD, calls, run_functions

READS_IT = 'case "$1" in -T) cat drop-in ;; esac'


def set_up(room: Path, sshd: str = READS_IT) -> str:
    done = run_functions(
        room,
        files=["sshd"],
        values={"sshd_drop_in": str(room / "drop-in")},
        overrides="runs_systemd() { :; }",
        fakes={"sshd": sshd, "systemctl": RECORD},
        call="set_up_sshd",
    )
    assert done.returncode == 0, done.stderr
    return done.stderr


def mark_prepared(room: Path) -> None:
    (room / "state").mkdir(exist_ok=True)
    (room / "state/prepared").write_text("id\n")


def test_a_new_server_takes_no_password_and_stays_so(tmp_path: Path) -> None:
    set_up(tmp_path)
    mark_prepared(tmp_path)
    set_up(tmp_path)
    assert "\nPasswordAuthentication no\n" in (tmp_path / "drop-in").read_text()
    assert calls(tmp_path) == ["systemctl try-reload-or-restart sshd.service"]


def test_a_server_of_an_early_release_stops_taking_passwords(tmp_path: Path) -> None:
    mark_prepared(tmp_path)
    (tmp_path / "drop-in").write_text("MaxStartups 100:30:200\n")
    set_up(tmp_path)
    assert "\nPasswordAuthentication no\n" in (tmp_path / "drop-in").read_text()
    assert calls(tmp_path) == ["systemctl try-reload-or-restart sshd.service"]


@pytest.mark.parametrize(
    ("sshd", "words", "stays"), [("exit 1", "rejects", False), (":", "does not read", True)]
)
def test_a_daemon_that_does_not_take_it_is_not_reloaded(
    tmp_path: Path, sshd: str, words: str, stays: bool
) -> None:
    assert words in set_up(tmp_path, sshd)
    assert ((tmp_path / "drop-in").exists(), calls(tmp_path)) == (stays, [])
