"""Deployments of the whole program, shared by the tests that only look at them."""

import os
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import bcrypt
import pytest

from providers.softlayer import guest_provider
from providers.topology import guard
from tests.unit.components.stacks import Stacks

# The program looks at these, and a test has to mean the same in every shell.
for name in ("DOCKER_CONTEXT", "DOCKER_CERT_PATH", "DOCKER_HOST", "SSH_AUTH_SOCK"):
    os.environ.pop(name, None)


@pytest.fixture(scope="session")
def stacks(tmp_path_factory: pytest.TempPathFactory) -> Stacks:
    """Return the dev stack, with its SSH key in a directory of its own."""
    root: Path = tmp_path_factory.mktemp("project")
    return Stacks(root)


@pytest.fixture(scope="session", autouse=True)
def cheap_hashes() -> Iterator[None]:
    """Make bcrypt cheap. It is slow by design, and each deployment with monitoring hashes a password."""
    real_hashpw = bcrypt.hashpw
    with mock.patch.object(
        bcrypt, "hashpw", lambda word, salt: real_hashpw(word, salt.replace(b"$10$", b"$04$"))
    ):
        yield


@pytest.fixture(autouse=True)
def unverified(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return the names of servers whose replacement was to be verified with the cloud, which takes every
    order.
    """
    asked: list[str] = []
    for module in (guest_provider, guard):
        monkeypatch.setattr(module, "ensure_orderable", lambda _cloud, props: asked.append(props["hostname"]))
    return asked
