"""Takes READ_ONLY ADMIN from the accounts of a standby, since it ignores read_only, and gives it back.

A set of accounts is "TABLE WHERE CONDITION". Their names never leave the server, which quotes them.
"""

from pathlib import Path

from galera_swarm.services.agent_common.login import AGENT_USER, WRITER_ROLE

#: Our own accounts are exempt: the agents keep writing, and an upgrade's account exists on one member only.
_PRIVILEGED = (
    r"mysql.global_priv WHERE User NOT LIKE 'galera\_swarm%' AND CONCAT('''', User, '''@''', Host, '''') IN"
    " (SELECT grantee FROM information_schema.user_privileges WHERE privilege_type = 'READ_ONLY ADMIN')"
)
_PRIVILEGE = "READ_ONLY ADMIN ON *.*"
#: A grant on this database, which does not exist, marks the accounts that get the privilege back. Unlike a
#: row in a table, it follows RENAME USER and DROP USER.
_DATABASE = "galera-swarm-demoted"
_MARK = f"SHOW VIEW ON `{_DATABASE}`.*"


def _for_each(accounts: str, *statements: str) -> str:
    """Return a loop that runs each statement, an SQL expression, with the account's name appended.

    The first member of the view gets a head start, because a statement that fails after another member has
    run it makes the whole cluster vote on the error. A member waits 3 s for each one before it in the view,
    up to 12 s, or until no account is left.
    """
    accounts += " AND (User, Host) <> ('root', 'localhost')"
    body = " ".join(f"EXECUTE IMMEDIATE CONCAT({statement}, cursor_row.account);" for statement in statements)
    return f"""
        SELECT 60 * LEAST(4, variable_value + 0) INTO @head_start FROM information_schema.global_status
            WHERE variable_name = 'WSREP_LOCAL_INDEX';
        WHILE @head_start > 0 AND EXISTS (SELECT 1 FROM {accounts}) DO
            SET @head_start = @head_start - 1 + SLEEP(0.05);
        END WHILE;
        FOR cursor_row IN (SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS account FROM {accounts}) DO
            {body}
        END FOR;"""


def _block(*statements: str) -> str:
    """Error 1141 means that another member was faster."""
    return f"BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1141 BEGIN END; {' '.join(statements)} END"


DEMOTE = _block(_for_each(_PRIVILEGED, f"'GRANT {_MARK} TO '", f"'REVOKE {_PRIVILEGE} FROM '"))
RESTORE = _block(
    _for_each(f"mysql.db WHERE Db = '{_DATABASE}'", f"'GRANT {_PRIVILEGE} TO '", f"'REVOKE {_MARK} FROM '")
)
#: Releases up to 0.5.0 marked the accounts with a role. While any role exists, MariaDB lets every login alter
#: accounts on the other members (docs/explanation/security.md).
REPLACE_ROLE = _block(
    f"IF EXISTS (SELECT 1 FROM mysql.global_priv WHERE User = '{WRITER_ROLE}' AND Host = '') THEN",
    _for_each(
        f"mysql.roles_mapping WHERE Role = '{WRITER_ROLE}' AND Host <> ''",
        f"'GRANT ', IF(cursor_row.account = '''{AGENT_USER}''@''%''', '{_PRIVILEGE}', '{_MARK}'), ' TO '",
    ),
    f"DROP ROLE IF EXISTS {WRITER_ROLE}; END IF;",
)


def may_have_marks(data_dir: Path) -> bool:
    """Look in MariaDB's files, so that a cluster that never was a standby, or Percona, needs no login."""
    tables = (data_dir / f"mysql/{name}.MAD" for name in ("db", "global_priv"))
    contents = (table.read_bytes() for table in tables if table.exists())
    return any(name.encode() in content for content in contents for name in (_DATABASE, WRITER_ROLE))
