"""The alert rules under promtool: which of them fire for what, and that none fires on a healthy stack."""

from pathlib import Path

import pytest

from tests.e2e.galera_service.alert_cases import CASES, WELL, judge

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]


def test_what_fires(tmp_path: Path) -> None:
    judge({name: ({**WELL, **other}, alerts) for name, (other, alerts) in CASES.items()}, "10h", tmp_path)
