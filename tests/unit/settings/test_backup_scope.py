"""`check` names the data that is in no backup."""

from pathlib import Path

import pytest

from settings.backup_scope import outside_backups
from settings.model import StackConfig
from settings.validation import validate

WITHOUT_DATA = {"loadBalancer", "backup"}


@pytest.mark.parametrize("service", sorted(set(StackConfig().services) - {"database"}))
def test_every_service_with_data_is_named(service: str) -> None:
    config = StackConfig.model_validate({"backup": {"enabled": True}, service: {"enabled": True}})
    sentence = outside_backups(config).lower()
    assert sentence == "" if service in WITHOUT_DATA else f"no backup: {service}'s" in sentence


def test_check_names_a_database_without_backups(capsys: pytest.CaptureFixture[str]) -> None:
    assert validate("dev", Path(__file__).parents[3], None) == 0
    assert "in no backup: the database (set backup.enabled)" in capsys.readouterr().err
