"""A stack of an earlier release previews without a change, so an upgrade alone restarts nothing."""

import importlib
import json
import pkgutil

import pytest
from pulumi.dynamic import ResourceProvider

import providers
from tests.unit.providers.stored_resources import FILE, checked

STORED = json.loads(FILE.read_text())
#: The paths by which states of earlier releases import their providers.
PROVIDERS = FILE.with_name("stored_providers.txt").read_text().split()
#: Base classes, which no state names.
BASES = {
    "providers.stateless.RepeatedProvider",
    "providers.softlayer.cloud_provider.CloudProvider",
    "providers.stateless.StatelessProvider",
    "providers.restart_check.RestartCheckProvider",
    "providers.restart_check.CopiesCheckProvider",
}


@pytest.mark.parametrize("name", STORED)
def test_stored_inputs_cause_no_diff(name: str) -> None:
    provider, inputs = checked(name.partition("/")[0], STORED[name])
    found = provider.diff("id", dict(STORED[name]), inputs)
    assert (found.changes, found.replaces) == (False, [])


@pytest.mark.parametrize("path", PROVIDERS)
def test_stored_provider_paths_can_be_imported(path: str) -> None:
    module, _, name = path.rpartition(".")
    assert issubclass(getattr(importlib.import_module(module), name), ResourceProvider)


def test_every_provider_is_listed() -> None:
    names = [module.name for module in pkgutil.walk_packages(providers.__path__, "providers.")]
    defined = {
        f"{value.__module__}.{value.__qualname__}"
        for name in names
        for value in vars(importlib.import_module(name)).values()
        if isinstance(value, type) and ResourceProvider in value.__mro__[1:]
    }
    assert defined - set(PROVIDERS) == BASES, "add the new provider to stored_providers.txt"
