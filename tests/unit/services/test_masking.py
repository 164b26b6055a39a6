"""Both agents hide passwords in the statements and messages that they show."""

import pytest

from galera_swarm.services.agent_common.masking import presentable


@pytest.mark.parametrize(
    "text",
    [
        "CREATE USER a IDENTIFIED BY 'secret''secret'",
        'SET PASSWORD = PASSWORD("secret\\"secret")',
        "IDENTIFIED BY 'secret",
        "CREATE USER a IDENTIFIED\tBY\n'secret'",
        "CREATE USER a IDENTIFIED /* x */ BY -- y\n 'secret'",
        "SET PASSWORD FOR 'app'@'%'='*secret'",
        "CREATE TABLE t CONNECTION='DSN=x;UID=u;PWD=secret'",
        "CREATE TABLE t CONNECTION='mysql://u:a@secret/secret@host/db'",
        "CREATE SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (PASSWORD\n'secret')",
        "CREATE SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (USER 'u', PASSWORD 'secret')",
        "ALTER SERVER s OPTIONS (password\n\"se'cret\", HOST 'secret')",
        "OPTIONS (PASSWORD/* why */_utf8'secret')",
        "CREATE USER a IDENTIFIED\n\tBY 'secret', b IDENTIFIED BY 'secret'",
        "GRANT ALL ON *.* TO a IDENTIFIED/**/VIA ed25519 USING PASSWORD('secret')",
        "SET PASSWORD FOR a = '*secret'",
        "CHANGE MASTER TO MASTER_PASSWORD='secret'",
        "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'secret'",
        "CREATE TABLE t (a INT) ENGINE=FEDERATED CONNECTION='mysql://u:secret@h/d/t'",
        "CREATE TABLE t (a INT) OPTION_LIST='user=u,password=secret'",
        'CREATE TABLE t (a INT) COMMENT=\'wrapper "mysql", password "secret"\'',
        "UPDATE users SET `password` = 'secret'",
        "INSERT INTO users (name, password) VALUES ('a', 'secret')",
        "DELETE FROM users WHERE password IN ('secret')",
        "INSERT INTO users (`password`, `name`) VALUES ('secret', 'a')",
        "Fatal: unable to open rest:https://u:secret@host:8000/",
    ],
)
def test_no_credential_is_shown(text: str) -> None:
    shown = presentable(text)
    assert ("cret" in shown, "***" in shown) == (False, True)


@pytest.mark.parametrize(
    "text",
    [
        "CREATE TABLE u (password TEXT, identified BOOL)",
        "set backup.password to that one",
        "http://s3:80/a: 'x@y'",
        "ALTER TABLE u ADD password TEXT DEFAULT ''",
        "Access denied for user 'a'@'10.0.0.1' (using password: YES)",
        "Unknown column 'password' in 'field list'",
    ],
)
def test_other_text_stays(text: str) -> None:
    assert presentable(text) == text
