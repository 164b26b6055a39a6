"""Exit status 0 means that a command did all of its work."""

from dataclasses import replace

import pytest

from commands.main import main
from commands.tree import COMMANDS
from operations.errors import OperationError
from tools.errors import PartlyDoneError


@pytest.mark.parametrize(
    ("error", "status", "text"),
    [
        (OperationError("no answer"), 1, "no answer\n"),
        (
            PartlyDoneError("a is stored", ["b is not", "c is not"], "try again"),
            5,
            "only partly done: a is stored, but:\n  - b is not\n  - c is not\n  to fix it:  try again\n",
        ),
    ],
)
def test_partly_done_has_its_own_status_and_names_the_missing_parts(monkeypatch, capsys, error, status, text):
    def run(_options):
        raise error

    monkeypatch.setitem(COMMANDS, "backup", replace(COMMANDS["backup"], run=run, uses_ssh=False))
    assert main(["backup"], enter=False) == status
    assert capsys.readouterr() == ("", f"galera-swarm backup: {text}")
