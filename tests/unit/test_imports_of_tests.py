"""Nothing imports a test module. What several tests share belongs in a helper module beside them."""

import ast
import re

import pytest

from galera_swarm.launcher.carried import own_files
from tests.unit.docs.pages import ROOT

#: This module imports tests rather than helpers, to run them again on another database image.
EXCEPTIONS = {"tests/e2e/galera_service/test_percona.py": ["test_member", "test_recovery"]}


def imported_tests(source: str) -> list[str]:
    """Return the test modules and test functions that a module's source imports."""
    if not re.search(r"test_(?<=[ .]test_)(?<!def test_)\w++(?!\.py)", source):
        return []  # parsing every file would take much longer
    imports = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Import | ast.ImportFrom)]
    return sorted({name for node in imports for name in re.findall(r"\btest_\w+", ast.unparse(node))})


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("from tests.unit.test_one import helper", ["test_one"]),
        ("from .test_one import helper", ["test_one"]),
        ("from tests.unit import fakes, test_one", ["test_one"]),
        ("from tests.unit import (\n    fakes,\n    test_one,\n)", ["test_one"]),
        ("def helper():\n    import tests.unit.test_one", ["test_one"]),
        ("from backup_agent import restore_test  # not: import test_one", []),
    ],
)
def test_every_form_of_import_is_found(source: str, expected: list[str]) -> None:
    assert imported_tests(source) == expected


def test_nothing_imports_a_test_module() -> None:
    paths = [path for path in own_files(ROOT) if path.endswith(".py")]
    found = {path: imported_tests((ROOT / path).read_text("utf-8")) for path in paths}
    assert {path: modules for path, modules in found.items() if modules} == EXCEPTIONS
