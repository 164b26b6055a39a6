"""The alert rules under promtool: which of them fire for what, and that none fires on a healthy stack."""

from pathlib import Path

import pytest

from tests.e2e.galera_service.alert_cases import CASES, WELL
from tests.e2e.galera_service.promtool import ALL_RULES, Case, judge, rules_affected_by

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]


def test_what_fires(tmp_path: Path) -> None:
    """A rule that reads none of a case's changes stays quiet, as the healthy case shows for every rule."""
    cases = {
        name: Case(WELL | changes, alerts, rules_affected_by(changes) if changes else ALL_RULES)
        for name, (changes, alerts) in CASES.items()
    }
    judge(cases, "10h", tmp_path)
