"""One sandbox for all end-to-end tests, and a deadline for machines that are too slow for all of them."""

import os
import time
from collections.abc import Generator, Iterator

import pytest

from tests.e2e.cloud import sandbox_up
from tests.e2e.stack import IN_USE, members_logs

#: A Unix time. CI is stopped after a while, whatever has passed by then.
LATEST_START = "GALERA_SWARM_TESTS_START_BEFORE"
#: The main path runs before its variations, for which there may be no time. It begins with the initial
#: bootstrap of the stack that these modules share.
_FIRST = ("test_birth.py", "test_spine.py", "test_takeover.py")
_STARTED = pytest.StashKey[set[str]]()


@pytest.fixture(scope="session")
def running_sandbox() -> Iterator[None]:
    """Starts the sandbox and stops it afterwards; one that already runs is used and left alone."""
    with sandbox_up():
        yield


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items.sort(key=lambda item: _FIRST.index(item.path.name) if item.path.name in _FIRST else len(_FIRST))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Skip a module that would start too late. Its tests may share a stack, so all of them run or none."""
    started = item.config.stash.setdefault(_STARTED, set())
    latest = float(os.environ.get(LATEST_START) or "inf")
    if str(item.path) not in started and time.time() > latest:
        pytest.skip("this machine was too slow to come to it in time")
    started.add(str(item.path))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Adds the members' logs of the stacks that fixtures hold to the report of a failed test."""
    report = yield
    if report.failed:
        report.sections += [(f"members of stack {stack.name}", members_logs(stack)) for stack in IN_USE]
    return report
