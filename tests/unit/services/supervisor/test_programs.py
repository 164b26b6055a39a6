"""Tests how a program's processes are found."""

import os

from galera_swarm.services.supervisor import programs


def test_all_descendants_of_a_process_are_found() -> None:
    parent_of = {7: 1, 10: 7, 5: 12, 11: 10, 12: 10, 13: 7}
    assert sorted(programs.with_descendants([10], parent_of)) == [5, 10, 11, 12]


def test_the_kernel_names_each_parent() -> None:
    assert programs.parents()[os.getpid()] == os.getppid()
