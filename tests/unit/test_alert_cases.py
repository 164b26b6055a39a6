"""Here, so that a new alert without a case fails before promtool's test has its turn in CI."""

import re

from tests.e2e.alarms import RULES
from tests.e2e.galera_service.alert_cases import CASES


def test_each_rule_has_a_case() -> None:
    covered = {alert for _, alerts in CASES.values() for alert in alerts}
    assert covered == set(re.findall(r"alert: (\w+)", RULES.read_text()))
