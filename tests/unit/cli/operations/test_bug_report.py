"""No secret gets into a report, in any form in which programs write one, and the rest stays readable."""

import base64
import json
import tarfile
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from galera_swarm.cli.operations.bug_report.archive import write_archive
from galera_swarm.cli.operations.bug_report.redaction import MASK, Redactor, masked_config, secrets_of_state
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings import schema
from tests.certificate_chain import LEAF

PASSWORD = 'it\'s "für" a\\b'


@pytest.mark.parametrize(
    "key", [key for key in schema.all_keys() if key.secret], ids=lambda key: ".".join(key.path)
)
def test_every_secret_key_is_masked_even_if_it_is_not_encrypted(key: schema.Key) -> None:
    config: Any = "hush"
    for step in reversed(key.path):
        config = [config] if step == "[]" else {step: config}
    shown, found = masked_config(config, ())
    assert ("hush" in json.dumps(shown), found) == (False, {"hush"})


def test_encrypted_misspelt_and_opaque_keys_are_masked_too() -> None:
    config = {
        "database": {"rootPasword": "a", "clusterName": "b", "users": [{"name": "shop", "password": 1234}]},
        "servers": {"userData": "c", "count": 3},
    }
    shown, found = masked_config(config, {"database.clusterName"})
    assert found == {"a", "b", "c", "1234"}
    assert (shown["servers"]["count"], shown["database"]["users"][0]["name"]) == (3, "shop")


def test_of_an_encrypted_object_only_what_is_nowhere_in_plain_text_is_secret() -> None:
    ssh = {
        "host": "db-1.sandbox.test",
        "user": "root",
        "file": "[mysqld]\nx=1\n",
        "privateKey": "a-generated-key",
    }
    hidden = {
        "4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270",
        "plaintext": json.dumps(ssh),
    }
    resources = [{"inputs": {"ssh": [hidden]}}, {"outputs": {"fqdn": "db-1.sandbox.test"}}]
    assert secrets_of_state(resources, {"myCnf": "[mysqld]\nx=1\n"}) == {"a-generated-key"}


@pytest.mark.parametrize(
    ("secret", "written"),
    [
        (PASSWORD, PASSWORD),
        (PASSWORD, json.dumps(PASSWORD)[1:-1]),
        (PASSWORD, quote(PASSWORD, safe="")),
        (PASSWORD, base64.b64encode(PASSWORD.encode()).decode()),
        (PASSWORD, 'it\\\'s "für" a\\\\b'),
        ("abc", "abc"),
        (LEAF.key(), LEAF.key().splitlines()[2]),
        ("https://hooks.example.com/services/T0/0123456789abcdefghij", "0123456789abcdefghij"),
    ],
    ids=["plain", "JSON", "URL", "base64", "SQL", "short", "line of a key", "token of a URL"],
)
def test_a_known_secret_is_removed(secret: str, written: str) -> None:
    assert Redactor([secret, ""]).text(f"before {written} after") == f"before {MASK} after"


@pytest.mark.parametrize(
    "line",
    [
        "[client]\npassword = hush\n",
        'password="a hush"',
        "wsrep_sst_auth=user:hush",
        "Query: CREATE USER 'a'@'%' IDENTIFIED BY 'it''s hush'",
        "alter user a identified via ed25519 using password('hush')",
        "SET PASSWORD = PASSWORD('hush')",
        "SET PASSWORD FOR 'a'@'%'='hush'",
        "CREATE USER a IDENTIFIED BY PASSWORD '*hush'",
        "HTTP Proxy: http://me:hush@proxy:3128",
        "-----BEGIN EC PRIVATE KEY-----\n12:00 hush\n-----END EC PRIVATE KEY-----",
    ],
)
def test_what_looks_like_a_secret_is_removed(line: str) -> None:
    clean = Redactor([]).text(f"{line}\ngalera-1 is Synced")
    assert ("hush" in clean, clean.endswith("\ngalera-1 is Synced")) == (False, True), clean


def test_a_certificate_beside_a_key_stays_readable() -> None:
    assert Redactor([LEAF.pem + LEAF.key()]).text(LEAF.pem) == LEAF.pem


def test_the_archive_is_redacted_private_and_never_overwrites(tmp_path: Path) -> None:
    file, files = (
        tmp_path / "r.tar.gz",
        {"a.log": f"logged {PASSWORD}", "b.json": {"myCnf": "x\npassword=hush\ny"}},
    )
    write_archive(file, "report", files, Redactor([PASSWORD]))
    with pytest.raises(OperationError, match="cannot be written"):
        write_archive(file, "report", {}, Redactor([]))
    with tarfile.open(file) as archive:
        log, config = (archive.extractfile(member).read().decode() for member in archive)
    assert (log, json.loads(config)) == (f"logged {MASK}", {"myCnf": f"x\npassword={MASK}\ny"})
    assert file.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(
    "text",
    [
        "CREATE USER b IDENTIFIED BY\n2026-12-18T16:20:05.123456789Z backup-3.1.abc@db-3 | 'hush'",
        "CONNECTION=DSN=x;PWD=hush",
        "mysql://u:a@hush@host/db",
    ],
)
def test_a_password_that_the_stack_does_not_know_is_masked_across_log_lines(text: str) -> None:
    assert "hush" not in Redactor([]).text(text)
