"""Settings of pytest and hypothesis for all tests."""

import gc

import pytest
from hypothesis import HealthCheck, settings

# Failed assertions in helper modules then show their values, as those in test modules do.
pytest.register_assert_rewrite("tests.contract", "tests.e2e", "tests.faults", "tests.unit", "tests.vm")

# A machine that is busy with other things fails no property.
settings.register_profile("galera-swarm", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("galera-swarm")

gc.disable()


def pytest_collection_finish() -> None:
    """Keep the garbage collector away from modules and tests, which stay to the end."""
    gc.freeze()
    gc.set_threshold(50_000)
    gc.enable()
