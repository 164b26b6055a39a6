"""The short cuts of the fake engine change nothing: the SDK as it is declares the same."""

import secrets
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pulumi
import pytest
from pulumi import ResourceOptions

from tests.unit.components import fake_run
from tests.unit.components.changed_stack import HOMOGENEOUS, ONE
from tests.unit.components.fake_engine import run
from tests.unit.components.redeploy import again
from tests.unit.components.stacks import EVERYTHING, Stacks

CHANGED = EVERYTHING | {"servers.count": 4, "database.slowLog": True, "host.logMaxFiles": 3}


@pytest.mark.parametrize(
    ("before", "keys", "preview"),
    [
        (None, HOMOGENEOUS, False),
        (None, ONE, True),
        (EVERYTHING, CHANGED, False),
        (ONE, ONE | {"servers.count": 2}, True),
    ],
    ids=["first", "first preview", "change", "preview of a change"],
)
def test_the_sdk_itself_declares_the_same(
    stacks: Stacks, monkeypatch: pytest.MonkeyPatch, *, before: Any, keys: dict[str, Any], preview: bool
) -> None:
    receipt = secrets.token_hex(8)  # the only value that differs from run to run
    monkeypatch.setattr("components.safeguards.secrets", SimpleNamespace(token_hex=lambda _: receipt))
    previous = before and stacks.deployed(before)
    short = again(stacks, previous, keys, preview=preview)
    monkeypatch.setattr(fake_run, "shortened", lambda *_: nullcontext())
    whole = again(stacks, previous, keys, preview=preview)
    assert short.registered.keys() == whole.registered.keys()
    for urn, resource in whole.registered.items():
        assert short.registered[urn] == resource
    assert short.shown == whole.shown


def test_resources_that_wait_for_each_other_fail_the_run() -> None:
    def program() -> None:
        outer = pulumi.ComponentResource("test:index:Outer", "outer")
        later = pulumi.CustomResource("test:index:Later", "later", opts=ResourceOptions(depends_on=[outer]))
        pulumi.CustomResource("test:index:Inner", "inner", opts=ResourceOptions(outer, depends_on=[later]))

    with pytest.raises(AssertionError, match="wait for each other"):
        run(program)
