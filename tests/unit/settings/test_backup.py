"""Checks of section `backup`, and the members' binary log options."""

from typing import Any

import pytest

from galera_swarm.settings import changes as settings_changes
from galera_swarm.settings import my_cnf
from galera_swarm.settings.model.backup import Backup
from tests.unit.settings.config import MISSING, malformed, problems_of, sound, spoil

ON: dict[str, Any] = {
    "backup.enabled": True,
    "backup.to.server": "db-4",
    "servers.count": 4,
    "database.members": 3,
}
S3 = {
    "backup.to.kind": "s3",
    "backup.to.endpoint": "https://s3.example.com",
    "backup.to.bucket": "shop",
    "backup.to.accessKey": "an-access-key",
    "backup.to.secretKey": "a-secret-key",
}
SOURCE = {"password": "of-the-other-stack"}
BUCKET = {**SOURCE, **{key.removeprefix("backup.to."): value for key, value in S3.items()}}


@pytest.mark.parametrize(
    ("changes", "key", "words"),
    [
        ({"backup.schedule": "daily"}, "backup.schedule", "five fields"),
        ({"backup.schedule": "0 25 * * *"}, "backup.schedule", "'25' for the hour"),
        ({"backup.to.server": "db-5"}, "backup.to.server", "db-1, db-2, db-3, db-4"),
        ({"backup.to.path": "backups"}, "backup.to.path", "absolute"),
        ({"backup.to.path": "/srv/../etc"}, "backup.to.path", "absolute"),
        ({**S3, "backup.to.bucket": ""}, "backup.to.bucket", "kind s3 needs it"),
        ({**S3, "backup.to.endpoint": "s3.example.com"}, "backup.to.endpoint", "URL"),
        (
            {**S3, "backup.to.endpoint": "https://shop.s3.example.com"},
            "backup.to.endpoint",
            "write https://s3.example.com",
        ),
        ({**S3, "backup.to.bucket": "s3://shop"}, "backup.to.bucket", "write shop"),
        ({**S3, "backup.to.caCertificate": "/etc/ca.pem"}, "backup.to.caCertificate", "PEM"),
        ({"backup.restoreFrom": {"server": "db-4"}}, "backup.restoreFrom.password", "backupPassword"),
        ({"backup.restoreFrom": {**SOURCE, "server": "db-9"}}, "backup.restoreFrom.server", "db-1"),
        ({"backup.restoreFrom": {**BUCKET, "bucket": ""}}, "backup.restoreFrom.bucket", "kind s3 needs it"),
        (
            {"backup.restoreFrom": {**SOURCE, "server": "db-4", "path": "/var/backups//galera-swarm/"}},
            "backup.restoreFrom",
            "overlaps backup.to",
        ),
        ({**S3, "backup.restoreFrom": BUCKET}, "backup.restoreFrom", "overlaps backup.to"),
        (
            {
                **S3,
                "backup.restoreFrom": {**BUCKET, "endpoint": "https://S3.example.com:443/", "prefix": "a"},
            },
            "backup.restoreFrom",
            "overlaps backup.to",
        ),
        ({"backup.keep.last": 0}, "backup.keep.last", "1 to 10000"),
        ({"backup.memoryMb": 64}, "backup.memoryMb", "256"),
        ({"database.image": "mariadb:10.8"}, "backup.enabled", "10.9 or newer"),
        ({"database.flavor": "percona-xtradb-cluster"}, "backup.enabled", "mariadb"),
        ({"database.myCnf": "[mysqld]\nbinlog-ignore-db=x\n"}, "database.myCnf", "a restore would"),
        ({"database.myCnf": "[mysqld]\nencrypt_binlog\n"}, "database.myCnf", "cannot be replayed"),
    ],
)
def test_a_mistake_is_refused_under_its_key(changes: dict[str, Any], key: str, words: str) -> None:
    found = [problem for problem in problems_of(spoil({**ON, **changes})) if not problem.is_warning]
    assert [problem.key for problem in found] == [key]
    assert words in str(found[0])


@pytest.mark.parametrize(
    "changes",
    [
        {},
        S3,
        {"backup.restoreFrom": SOURCE},
        {**S3, "backup.to.prefix": "staging", "backup.restoreFrom": {**BUCKET, "prefix": "stag"}},
        {"backup.schedule": "@weekly"},
        {"database.myCnf": "[mysqld]\nencrypt_binlog=OFF\n"},
    ],
)
def test_what_works_is_accepted(changes: dict[str, Any]) -> None:
    assert problems_of(spoil({**ON, **changes})) == []


@pytest.mark.parametrize(
    ("endpoint", "words"),
    [
        ("https://s3.example.com/shop", ["shop/shop/"]),
        ("https://shop.fra1.example.com", ["write https://fra1.example.com"]),
        ("https://s3.example.com/", []),
        ("http://shop.internal:9000", []),
    ],
)
def test_an_endpoint_that_may_name_the_bucket_gets_a_warning(endpoint: str, words: list[str]) -> None:
    found = problems_of(
        spoil({**ON, **S3, "backup.to.endpoint": endpoint, "backup.to.prefix": "/production/"})
    )
    assert [
        (problem.is_warning, word in str(problem)) for problem, word in zip(found, words, strict=True)
    ] == [(True, True)] * len(words)


@pytest.mark.parametrize(
    ("user", "pool", "size"),
    [("", 128, None), ("", 600, "600M"), ("", 32000, "1024M"), ("innodb-log-file-size=2G", 600, None)],
)
def test_the_redo_log_outlasts_a_repository_that_stalls(user: str, pool: int, size: str | None) -> None:
    options = my_cnf.read(Backup(enabled=True).server_options(f"[mysqld]\n{user}\n", pool))
    assert {option.name: option.value for option in options}.get("innodb_log_file_size") == size


@pytest.mark.parametrize(
    ("section", "server"),
    [
        ({}, "b"),
        ({"to": {"server": "b"}}, "a"),
        ({"to": {"kind": "s3"}}, ""),
        ({"restoreFrom": {"server": "b"}}, "b"),
        ({"restoreFrom": {"server": "b", "path": "/var/backups/galera-swarm/"}}, "c"),
    ],
)
def test_the_mirror_is_on_the_first_server_whose_directory_is_unused(section: object, server: str) -> None:
    assert Backup.model_validate(section).mirror_server(["a", "b", "c"]) == server


UNFIT = {"database.myCnf": "[mysqld]\nbinlog-ignore-db=x\n"}
EXISTING = {"cloud": MISSING, "servers": {"existing": [{"name": "db-1", "host": "192.0.2.1"}]}}


@pytest.mark.parametrize(
    ("changes", "is_on", "obstacle"),
    [
        ({}, True, None),
        (EXISTING, True, None),
        ({"servers.count": 1, "servers.memoryMb": 1024}, True, None),
        ({"backup.keep.last": 5}, True, None),
        ({"backup.enabled": False}, False, None),
        ({"backup": False}, False, None),
        ({"cloud.endpoint": "http://127.0.0.1:8080/xmlrpc/v3.1"}, False, None),
        ({"database.mode": "homogeneous", "etcd.enabled": True}, False, None),
        ({"database.flavor": "percona-xtradb-cluster"}, False, None),
        ({"database.image": "mariadb:10.6"}, False, None),
        (UNFIT, False, "database.myCnf"),
        ({"network.subnet": "172.16.0.0/28"}, False, "network.subnet"),
        ({"backup.to.server": "db-9"}, False, "backup.to.server"),
    ],
)
def test_backups_are_on_by_default_where_they_work(
    changes: dict[str, Any], is_on: bool, obstacle: str | None
) -> None:
    settings = sound(spoil(changes))
    assert (settings.backup.enabled, "log_bin" in settings.my_cnf) == (is_on, is_on)
    named = [warning.key for warning in settings.warnings if "backups are off" in warning.text]
    assert named == ([obstacle] if obstacle else [])


def test_a_setting_does_not_switch_running_backups_off() -> None:
    found = problems_of(spoil(UNFIT), images={"backup.image": Backup().image})
    assert [(problem.key, problem.is_warning) for problem in found] == [("database.myCnf", False)]


def test_the_preview_of_a_running_stack_names_the_new_default() -> None:
    before, after = sound(spoil({"backup.enabled": False})), sound()
    assert settings_changes.differences(before.given, after.given) == ["backup.enabled: (not set) → true"]


def _options(user: str) -> dict[str, str | None]:
    text = user + Backup(enabled=True).server_options(user)
    assert malformed(text) == []
    return {option.name: option.value for option in my_cnf.read(text)}


def test_the_binary_log_options_of_members() -> None:
    assert Backup().server_options("[mysqld]\n") == ""
    assert _options("")["log_bin"] == "galera-swarm-log"
    own = _options("[mysqld]\nlog-bin = mine\nserver_id=7\nwsrep_gtid_mode=OFF")
    assert (own["log-bin"], own["server_id"], own["wsrep_gtid_mode"]) == ("mine", "7", "ON")
    assert "log_bin" not in own
    assert "expire_logs_days" not in _options("[mysqld]\nbinlog_expire_logs_seconds=9\n")
