"""A stack of an earlier release previews without a change, so an upgrade alone restarts nothing."""

import importlib
import json

import pytest
from pulumi.dynamic import ResourceProvider

from tests.unit.providers.stored_resources import FILE, checked

STORED = json.loads(FILE.read_text())
#: The paths by which states of earlier releases import their providers.
PROVIDERS = FILE.with_name("stored_providers.txt").read_text().split()


@pytest.mark.parametrize("name", STORED)
def test_stored_inputs_cause_no_diff(name: str) -> None:
    provider, inputs = checked(name, STORED[name])
    found = provider.diff("id", dict(STORED[name]), inputs)
    assert (found.changes, found.replaces) == (False, [])


@pytest.mark.parametrize("path", PROVIDERS)
def test_stored_provider_paths_can_be_imported(path: str) -> None:
    module, _, name = path.rpartition(".")
    assert issubclass(getattr(importlib.import_module(module), name), ResourceProvider)
