"""End-to-end tests on a machine that is too slow for all of them: their module is not begun."""

import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.e2e import conftest


def test_a_module_that_has_begun_comes_to_its_end(monkeypatch: pytest.MonkeyPatch) -> None:
    run = SimpleNamespace(stash=pytest.Stash())
    first, two = (SimpleNamespace(path=Path(name), config=run) for name in ("test_one.py", "test_two.py"))

    monkeypatch.delenv(conftest.LATEST_START, raising=False)
    conftest.pytest_runtest_setup(first)
    monkeypatch.setenv(conftest.LATEST_START, str(time.time() - 1))
    conftest.pytest_runtest_setup(first)
    with pytest.raises(pytest.skip.Exception, match="too slow"):
        conftest.pytest_runtest_setup(two)
    monkeypatch.setenv(conftest.LATEST_START, str(time.time() + 60))
    conftest.pytest_runtest_setup(two)


def test_the_shared_stack_is_created_by_the_first_module() -> None:
    names = ["test_alone.py", "test_birth.py", "test_drift.py", "test_spine.py", "test_takeover.py"]
    items = [SimpleNamespace(path=Path(name)) for name in names]

    conftest.pytest_collection_modifyitems(items)
    assert [item.path.name for item in items] == [names[1], names[3], names[4], names[0], names[2]]
