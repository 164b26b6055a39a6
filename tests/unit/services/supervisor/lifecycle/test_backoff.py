"""When a member waits before it joins again after a stall."""

import pytest

from tests.unit.services.galera.shell import FakePeers, Shell


@pytest.mark.parametrize(
    ("kilobytes", "data", "discard", "code"),
    [
        (0, "position", "", "disk-full"),
        (70000, "position", "", ""),
        (0, "null", "", ""),
        (0, "position", "yes", ""),
    ],
)
def test_a_member_joins_on_a_full_disk_only_to_replace_its_data(
    shell: Shell, peers: FakePeers, kilobytes: int, data: str, discard: str, code: str
) -> None:
    peers.free_space(kilobytes)
    asked = (
        f'verdict_field() {{ echo {discard}; }}; data={data}; may_join || sed -n s/^code=//p <<<"$verdict"'
    )
    assert shell.run(asked) == code


def test_a_member_that_stalls_again_and_again_waits_longer_each_time(shell: Shell) -> None:
    output = shell.run(
        "unset SECONDS; SECONDS=5 data=none; for s in 0 9 39 69 129 249 489 1100; do ((SECONDS += s));"
        ': >"$run_dir/left_stalled"; count_stall; may_join; echo "$?:$((join_not_before - SECONDS))"; done'
    )
    assert output.split() == ["0:0", "1:30", "1:60", "1:120", "1:240", "1:480", "1:480", "0:0"]


def test_a_clock_that_was_set_back_does_not_delay_a_join(shell: Shell) -> None:
    script = "data=none; pause 0; SECONDS=-86400; pause 0; may_join && echo joins || echo waits"
    assert shell.run(script).strip() == "joins"
