"""Settings of pytest and hypothesis for all tests."""

import pytest
from hypothesis import HealthCheck, settings

# Failed assertions in helper modules then show their values, as those in test modules do.
pytest.register_assert_rewrite("tests.contract", "tests.e2e", "tests.faults", "tests.unit", "tests.vm")

# A machine that is busy with other things fails no property.
settings.register_profile("galera-swarm", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("galera-swarm")
