"""`check` names the data that is in no backup."""

from pathlib import Path

import pytest

from galera_swarm.settings.backup_scope import outside_backups
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.validation import validate

WITHOUT_DATA = {"loadBalancer", "backup"}


def sentence_with(service: str) -> str:
    config = StackConfig.model_validate({"backup": {"enabled": True}, service: {"enabled": True}})
    return outside_backups(config).lower()


@pytest.mark.parametrize("service", sorted(set(StackConfig().services) - {"database", *WITHOUT_DATA}))
def test_every_service_with_data_is_named(service: str) -> None:
    assert f"no backup: {service}'s" in sentence_with(service)


@pytest.mark.parametrize("service", sorted(WITHOUT_DATA))
def test_a_service_without_data_is_not_named(service: str) -> None:
    assert sentence_with(service) == ""


def test_a_directory_on_the_only_server_is_named() -> None:
    config = StackConfig.model_validate({"backup": {"enabled": True}, "servers": {"count": 1}})
    assert f"everything once {config.servers.names[0]} is lost" in outside_backups(config)


def test_check_names_a_database_without_backups(capsys: pytest.CaptureFixture[str]) -> None:
    assert validate("dev", Path(__file__).parents[3], None) == 0
    assert "in no backup: the database (set backup.enabled)" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("kind", "backup", "named"),
    [
        ("volume", {"enabled": True, "to": {"server": "db-2"}}, ""),
        ("volume", {"enabled": True}, ""),
        ("volume", {}, "uploads."),
        ("nfs", {"enabled": True}, "uploads."),
    ],
)
def test_uploads_are_named_unless_a_backup_outlives_them(kind: str, backup: object, named: str) -> None:
    site, servers = {"enabled": True, "uploads": {"kind": kind}}, {"hostnamePrefix": "db"}
    sentence = outside_backups(
        StackConfig.model_validate({"backup": backup, "wordpress": site, "servers": servers})
    )
    assert named in sentence if named else not sentence
