"""`up` says so when it could not check accounts and services."""

from unittest.mock import Mock

import pytest

from client.stack import DeployedStack
from operations.lifecycle import up
from tools.errors import ToolError


@pytest.mark.parametrize(("outputs", "warns"), [({}, False), (ToolError("the backend timed out"), True)])
def test_only_an_empty_stack_is_skipped_silently(monkeypatch, capsys, outputs, warns) -> None:
    monkeypatch.setattr(DeployedStack, "all_outputs", Mock(side_effect=[outputs]))
    assert not up._repair(Mock(), Mock(), verbose=False)
    assert ("were not checked" in "".join(capsys.readouterr())) is warns
