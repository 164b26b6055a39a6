"""The check without an engine, and the reference."""

import io
import json
from pathlib import Path

import pytest

from galera_swarm.settings import reference, schema
from galera_swarm.settings.changes import RECORD
from galera_swarm.settings.validation import checked, validate
from tests.unit.settings.old_images import STATE

OF_BACKUPS = ("restic/restic:0.19.1", "restic/rest-server:0.14.0", "python:3.13-slim")
SOUND_FILE = """
encryptionsalt: v1:x
config:
  aws:region: nowhere
  galera-swarm:cloud:
    endpoint: https://api.softlayer.com/xmlrpc/v3.1
    username: operator
    apiKey:
      secure: v1:abc
  galera-swarm:servers:
    domain: db.example.com
    datacenter: tor01
  galera-swarm:database:
    users:
      - name: shop
        grants:
          - on: shop.*
"""


@pytest.fixture
def check(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    for variable in ("SL_USERNAME", "SL_API_KEY"):
        monkeypatch.delenv(variable, raising=False)

    def run(text: str | None) -> int:
        if text is not None:
            (tmp_path / "Pulumi.test.yaml").write_text(text)
        return validate("test", tmp_path, None)

    return run


def test_a_valid_file_is_reported_as_valid(check, capsys: pytest.CaptureFixture[str]) -> None:
    assert check(SOUND_FILE) == 0
    assert capsys.readouterr().out == "The configuration of stack test is valid.\n"


def test_problems_are_listed_with_exit_status_1(check, capsys: pytest.CaptureFixture[str]) -> None:
    text = (
        SOUND_FILE.replace("tor01", "dal05")
        .replace("secure: v1:abc", "geheim")
        .replace("apiKey:\n      ", "apiKey: ")
    )
    assert check(text) == 1
    error = capsys.readouterr().err
    assert 'galera-swarm:servers.datacenter = "dal05": is closed' in error
    assert "galera-swarm:cloud.apiKey: is in plain text" in error
    assert "geheim" not in error


def test_warnings_leave_exit_status_0(check, capsys: pytest.CaptureFixture[str]) -> None:
    assert check(SOUND_FILE.replace("tor01", "tor77")) == 0
    assert capsys.readouterr().err.startswith("warning: galera-swarm:servers.datacenter")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (None, "cannot be read"),
        ("config: [", "is not valid YAML"),
        ("- a list", "no mapping `config:`"),
        ("config: 5", "no mapping `config:`"),
    ],
    ids=["missing", "broken", "list", "number"],
)
def test_a_file_that_cannot_be_read_is_reported(
    check, capsys: pytest.CaptureFixture[str], text: str | None, words: str
) -> None:
    assert check(text) == 1
    assert words in capsys.readouterr().err


def test_the_reference_has_a_line_for_every_key_with_its_meaning() -> None:
    lines = reference.markdown().partition("## Effects")[0].splitlines()
    for key in schema.all_keys():
        name = ".".join(key.path).replace(".[]", "[]")
        if len(key.path) == 1:
            assert f"### `{name}`" in lines
            continue
        row = reference.row_of(name)
        (line,) = [line for line in lines if line.startswith(f"| `{row}` |")]
        assert row == name or f"`{key.path[-1]}`" in line
        assert line.split(" | ")[4].rstrip(" |"), name
        assert line.count(" | ") == 4
    assert "| `cloud.apiKey` | secret | required |" in "\n".join(lines)
    assert "| `servers.count` | integer 1..100 | `3` |" in "\n".join(lines)


def test_the_images_of_a_stack_that_is_up_stay(
    check, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert check(SOUND_FILE) == 0
    for state, images in (
        ({"deployment": {"resources": STATE}}, ("mariadb:10.11", "haproxy:2.6")),
        ({}, ("mariadb:11.8", "haproxy:3.2")),
        # A failed first `up` leaves components without outputs.
        ({"deployment": {"resources": [{"urn": "a::b", "type": RECORD}]}}, ("mariadb:11.8", "haproxy:3.2")),
    ):
        settings = checked("test", tmp_path, io.StringIO(json.dumps(state)))
        assert settings is not None
        assert [*settings.images] == [*images, *OF_BACKUPS]
    assert validate("test", tmp_path, io.StringIO("half a st")) == 1
    assert "not a Pulumi state export" in capsys.readouterr().err
