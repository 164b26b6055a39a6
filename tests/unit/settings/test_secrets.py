"""Every key that the model marks as a secret is treated alike."""

from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings import Settings, changes, parse, schema
from galera_swarm.settings.checks import Context
from galera_swarm.settings.checks.backup import UNSEEN_PASSWORD
from galera_swarm.settings.checks.cloud import open_secrets
from galera_swarm.settings.problems import join
from galera_swarm.settings.shape import read_shape
from tests.unit.settings.config import severity_of, spoil

SECRETS = [[0 if step == "[]" else step for step in key.path] for key in schema.all_keys() if key.secret]
DEPLOYED = {"database.image": "mariadb:11.8"}


def holding(path: list[Any], value: Any) -> Any:
    for step in reversed(path):
        value = [value] if step == 0 else {step: value}
    return read_shape(value).config


@pytest.mark.parametrize("path", SECRETS, ids=join)
def test_plain_text_is_refused_for_a_new_stack_and_a_warning_for_a_deployed_one(path: list[Any]) -> None:
    def found(**facts: Any) -> list[tuple[str, str]]:
        context = Context(config=holding(path, "hidden"), stack="prod", root=Path(), **facts)
        return [(problem.key, severity_of(problem)) for problem in open_secrets(context)]

    assert found(secret_keys=(), running={}) == [(join(path), "error")]
    assert found(secret_keys=(), running=DEPLOYED) == [(join(path), "warning")]
    assert found(secret_keys=[join(path)]) == []


@pytest.mark.parametrize("path", [row for row in SECRETS if row[0] != "cloud"], ids=join)
def test_a_preview_names_a_changed_secret_without_its_value(path: list[Any]) -> None:
    records = [
        changes.record(holding(path, secret).model_dump(by_alias=True), ()) for secret in ("old", "new")
    ]
    assert changes.differences(*records) == [f"{join(path)}: [secret] → [secret]"]


def test_a_preview_hides_whatever_else_is_encrypted() -> None:
    new = changes.record({"a": {"list": ["x", "y"], "open": 2}}, ["a.list[1]"])
    lines = changes.differences(changes.record({"a": {"open": 1, "list": ["plain"]}}, ()), new)
    assert lines == ["a.list: [secret] → [secret]", "a.open: 1 → 2"]


def test_a_new_stack_cannot_have_stored_its_backup_password(tmp_path: Path) -> None:
    to = {
        "kind": "s3",
        "endpoint": "https://s3.example.com",
        "bucket": "kept",
        "accessKey": "a",
        "secretKey": "b",
    }
    raw = spoil({"backup": {"enabled": True, "passwordStored": True, "to": to}})
    assert "backup.passwordStored" in [
        problem.key for problem in parse(raw, "staging", tmp_path, images={}, extra_checks=[UNSEEN_PASSWORD])
    ]
    assert isinstance(parse(raw, "prod", tmp_path, images=DEPLOYED, extra_checks=[UNSEEN_PASSWORD]), Settings)
    assert isinstance(parse(raw, "prod", tmp_path, images={}), Settings), "`check` without the state"


def test_a_preview_shows_where_a_long_text_changes() -> None:
    records = [
        changes.record({"myCnf": "# note\n" * 99 + f"wait_timeout={seconds}"}, ()) for seconds in (1, 2)
    ]
    (line,) = changes.differences(*records)
    assert ("wait_timeout=1" in line, "wait_timeout=2" in line, len(line) < 120) == (True, True, True)
