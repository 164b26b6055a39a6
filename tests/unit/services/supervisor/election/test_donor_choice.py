"""Which donors a joiner asks for."""

import pytest

from tests.unit.services.galera.shell import Shell


def peer_answer(member: int, gives: str = "-", phase: str = "primary", line: str = "") -> str:
    """Return a peer's answer. One without `gives` or `line` runs older scripts."""
    word = (f"gives={gives} " if gives else "") + (f"line={line} " if line else "")
    return f"answer member=galera-{member} epoch=00 phase={phase} {word}address=10.0.0.{member}\n"


@pytest.mark.parametrize(
    ("answers", "donors"),
    [
        ([peer_answer(1)], "galera-1,"),
        ([peer_answer(1), peer_answer(2)], "galera-2,,galera-2"),
        ([peer_answer(2), peer_answer(1)], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2, "- writer=yes")], "galera-1,,galera-1"),
        ([peer_answer(1), peer_answer(2, "10.0.0.4 writer=yes")], "galera-2,,galera-2"),
        ([peer_answer(1, ""), peer_answer(2, "")], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2), peer_answer(3)], "galera-2,galera-3,,galera-2"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2)], "galera-1,,galera-1"),
        ([peer_answer(1), peer_answer(2, "10.0.0.4")], "galera-2,,galera-2"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2), peer_answer(3)], "galera-3,galera-1,,galera-3"),
        ([peer_answer(1), peer_answer(2, "nothing")], "galera-1,galera-2,"),
        ([peer_answer(1), peer_answer(2, "nothing"), peer_answer(3)], "galera-3,,galera-3"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2, "10.0.0.5")], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2, phase="joining")], "galera-1,"),
    ],
)
def test_one_free_member_is_kept_as_a_spare(shell: Shell, answers: list[str], donors: str) -> None:
    assert shell.run("donor_list - -", stdin="".join(answers)) == donors


@pytest.mark.parametrize(
    ("status", "gives", "expected"),
    [
        ("synced yes u", "", "-"),
        ("synced yes u", "10.0.0.3", "-"),
        ("donor yes u", "10.0.0.3", "10.0.0.3"),
        ("donor yes u", "", "nothing"),
    ],
)
def test_a_member_reports_the_transfer_that_it_gives(
    shell: Shell, status: str, gives: str, expected: str
) -> None:
    (shell.run_dir / "phase").write_text("joining\n")
    (shell.run_dir / "status").write_text(f"{status}\n")
    if gives:
        (shell.run_dir / "gives").write_text(f"{gives}\n")
    assert f" gives={expected}" in shell.run("own_answer")


def at(segment: int, answer: str) -> str:
    return answer.replace(" address=", f" segment={segment} address=")


@pytest.mark.parametrize(
    ("answers", "donors"),
    [
        ([at(8, peer_answer(1)), at(77, peer_answer(2)), at(7, peer_answer(3))], "galera-3,,galera-3"),
        ([at(7, peer_answer(1)), at(8, peer_answer(2))], "galera-1,,galera-1"),
        (
            [at(7, peer_answer(1)), at(8, peer_answer(2)), at(7, peer_answer(3))],
            "galera-1,galera-3,,galera-1",
        ),
        ([at(7, peer_answer(1, "- writer=yes")), at(7, peer_answer(2))], "galera-2,,galera-2"),
        ([at(7, peer_answer(1, "- writer=yes")), at(7, peer_answer(11))], "galera-11,,galera-11"),
        ([at(7, peer_answer(1, "- writer=yes")), at(8, peer_answer(2))], "galera-1,,galera-1"),
        # No free member nearby: as in one datacenter.
        ([at(8, peer_answer(1)), at(9, peer_answer(2))], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2)], "galera-2,,galera-2"),
        (
            [at(8, peer_answer(1)), at(9, peer_answer(2)), at(7, peer_answer(3, "nothing"))],
            "galera-2,,galera-2",
        ),
        (
            [at(8, peer_answer(1)), at(9, peer_answer(2)), at(7, peer_answer(3, "10.0.0.9"))],
            "galera-2,galera-3,,galera-2",
        ),
        # Two joiners could occupy both members.
        (
            [at(7, peer_answer(1)), at(8, peer_answer(2)), at(8, peer_answer(3, phase="parked"))],
            "galera-2,,galera-2",
        ),
        (
            [at(8, peer_answer(1)), at(7, peer_answer(2)), at(8, peer_answer(3, phase="parked"))],
            "galera-2,,galera-2",
        ),
    ],
)
def test_free_members_of_the_same_segment_are_asked(shell: Shell, answers: list[str], donors: str) -> None:
    assert shell.run("donor_list - 7", stdin="".join(answers)) == donors


def test_a_nearby_member_with_a_newer_server_is_not_asked(shell: Shell) -> None:
    answers = at(7, peer_answer(1, line="1108")) + at(8, peer_answer(2, line="1011"))
    assert shell.run("donor_list 1011 7", stdin=answers) == "galera-2"


OLD, NEW = "1011", "1108"


@pytest.mark.parametrize(
    ("own", "answers", "donors"),
    [
        # The older member is the spare: the newer one matches the joiner, and may need no upgrade.
        ("11.8.6", [peer_answer(1, line=OLD), peer_answer(2, line=NEW)], "galera-2,,galera-2"),
        (
            "11.8.6",
            [peer_answer(1, line=NEW), peer_answer(2, line=OLD), peer_answer(3, line=OLD)],
            "galera-1,galera-3,,galera-1",
        ),
        ("11.8.6", [peer_answer(1, line=OLD), peer_answer(2, line=OLD)], "galera-2,,galera-2"),
        # A newer server is never a donor, even if all others are gone.
        ("10.11.14", [peer_answer(1, line=NEW), peer_answer(2, line=OLD)], "galera-2"),
        (
            "10.11.14",
            [peer_answer(1, line=NEW), peer_answer(2, line=OLD), peer_answer(3, line=OLD)],
            "galera-3",
        ),
        ("10.11.14", [peer_answer(1, "10.0.0.4", line=OLD), peer_answer(2, line=NEW)], "galera-1"),
    ],
)
def test_during_an_upgrade_donors_of_the_same_series_are_preferred(
    shell: Shell, own: str, answers: list[str], donors: str
) -> None:
    (shell.run_dir / "server").write_text(f"{own}\n")
    assert shell.run('donor_list "$(server_series)" -', stdin="".join(answers)) == donors
