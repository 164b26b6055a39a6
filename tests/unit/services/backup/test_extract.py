"""Tests what a partial restore reports when its copy is already finished."""

import json
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.backup.backup_agent import extract


def test_a_repeated_restore_does_not_vouch_for_the_rows(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(extract, "_comment_of", lambda *_: "galera-swarm: restored to GTID 1-1-5 (mark)")
    monkeypatch.setattr(extract, "_mark", lambda *_: "(mark)")
    monkeypatch.setattr(extract, "names_in", lambda _: [])
    monkeypatch.setattr(extract, "Loader", MagicMock())
    request = json.dumps({"into": "back", "database": "shop", "tables": []})
    extract.extract(MagicMock(), Path("unused"), "-", "1-1-5", request)
    output = "".join(capsys.readouterr())
    assert "nothing was restored: an earlier run has filled `back`, as of GTID 1-1-5." in output
    assert "not checked again" in output
