"""Each alert that is shipped has a test that brings its cause about."""

import ast
import re

import pytest

from tests.e2e.alarms import FIRED, RULES
from tests.e2e.cloud import ROOT


def test_none_is_left_out() -> None:
    assert set(FIRED) == set(re.findall(r"alert: (\w+)", RULES.read_text()))


@pytest.mark.parametrize("alert", FIRED)
def test_the_test_brings_the_cause_about(alert: str) -> None:
    cause, module, test = FIRED[alert]
    tree = ast.parse((ROOT / "tests" / "e2e" / module).read_text())
    (found,) = (node for node in tree.body if isinstance(node, ast.FunctionDef) and node.name == test)
    texts = {node.value for node in ast.walk(found) if isinstance(node, ast.Constant)}
    assert {cause, alert} <= texts
