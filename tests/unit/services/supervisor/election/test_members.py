"""The order of a view's members, as the scripts see it."""

import pytest

from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.views import FIRST, SECOND, THIRD


@pytest.mark.parametrize("members", [f"{FIRST},{SECOND},{THIRD}", f"{THIRD},{SECOND},{FIRST}"])
def test_members_are_sorted_by_the_time_of_joining(shell: Shell, members: str) -> None:
    assert shell.run(f"members_by_age {members}").splitlines() == [
        "m3 172.16.100.9",
        "m1 172.16.100.4",
        "m2 172.16.100.7",
    ]


def test_malformed_members_are_left_out(shell: Shell) -> None:
    assert shell.run(f"members_by_age '-,nonsense,{SECOND}'") == "m1 172.16.100.4"


@pytest.mark.parametrize(
    ("member", "seniors"),
    [("m3", []), ("m1", ["m3 172.16.100.9"]), ("m2", ["m3 172.16.100.9", "m1 172.16.100.4"])],
)
def test_the_older_members(shell: Shell, member: str, seniors: list[str]) -> None:
    (shell.run_dir / "view_now").write_text(f"uuid-of-history {THIRD},{SECOND},{FIRST}\n")
    assert shell.run("older_members", GALERA_MEMBER=member).splitlines() == seniors
