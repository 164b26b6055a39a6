"""Tests which accounts are copied, how their privileges are read, and the statements that change them."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.replication.replication_agent.accounts import as_demoted, divide, select
from galera_swarm.services.replication.replication_agent.accounts_model import (
    DEMOTED,
    READ_ONLY_ADMIN,
    STAND_IN,
    Account,
    Credentials,
    changes,
    mariadb_host,
    translated,
)
from galera_swarm.services.replication.replication_agent.accounts_reading import Listing, is_system
from galera_swarm.services.replication.replication_agent.accounts_roles import merged
from galera_swarm.services.replication.replication_agent.errors import ReplicationError
from galera_swarm.services.replication.replication_agent.grants import (
    GLOBAL,
    Grant,
    Grants,
    Target,
    read_grants,
)
from galera_swarm.services.replication.replication_agent.locking import writers

NATIVE = ("mysql_native_password", "*HASH")
APP = Account(user="app", host="%", credentials=Credentials(methods=(NATIVE,)))
TABLE = Target("shop", "t")


def granted(*grants: Grant) -> Account:
    return replace(APP, privileges=frozenset(grants))


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (
            "GRANT USAGE ON *.* TO `app`@`%` IDENTIFIED BY PASSWORD 'x' REQUIRE ISSUER 'GRANT OPTION'",
            Grants(),
        ),
        (
            "GRANT BACKUP_ADMIN,XA_RECOVER_ADMIN ON *.* TO `app`@`%` WITH GRANT OPTION",
            Grants(
                {
                    Grant(GLOBAL, privilege)
                    for privilege in ("BACKUP_ADMIN", "XA_RECOVER_ADMIN", "GRANT OPTION")
                }
            ),
        ),
        (
            "GRANT SELECT (a, `b`), SHOW VIEW ON `shop`.`t` TO 'app'@'%'",
            Grants({Grant(TABLE, "SELECT", "a"), Grant(TABLE, "SELECT", "b"), Grant(TABLE, "SHOW VIEW")}),
        ),
        (
            "GRANT EXECUTE ON PACKAGE BODY `shop`.`p` TO `app`@`%`",
            Grants({Grant(Target("shop", "p", "PACKAGE BODY"), "EXECUTE")}),
        ),
        (
            "GRANT `a`@`%`,`b`@`h` TO `app`@`%` WITH ADMIN OPTION",
            Grants(roles={("a", "%"): True, ("b", "h"): True}),
        ),
        ("GRANT `a` TO `app`@`%`", Grants(roles={("a", ""): False})),
        ("REVOKE DROP ON `shop`.* FROM `app`@`%`", Grants(revoked={Grant(Target("shop"), "DROP")})),
        ("GRANT SELECT ON *.* TO `nested role`", Grants()),
        ("GRANT SELECT ON `test`.* TO PUBLIC", Grants()),
        ("GRANT PROXY ON ``@`%` TO `app`@`%`", Grants()),
        ("SET DEFAULT ROLE `a` FOR `app`@`%`", Grants()),
    ],
)
def test_a_line_of_show_grants(line: str, expected: Grants) -> None:
    assert read_grants([line], ("app", "%")) == expected


def test_an_unknown_line_is_an_error_without_its_text() -> None:
    with pytest.raises(ReplicationError) as caught:
        read_grants(["DENY SELECT ON *.* TO `app`@`%` IDENTIFIED BY PASSWORD '*HASH'"])
    assert "HASH" not in str(caught.value)


NAMES = st.lists(st.sampled_from([*"a`'\"(),.*@ \n\\", " ON ", " TO ", "GRANT OPTION"]), min_size=1).map(
    "".join
)


@given(NAMES, NAMES, NAMES, NAMES)
def test_any_name_is_read_back(database: str, table: str, column: str, user: str) -> None:
    target = Target(database, table)
    line = f"GRANT INSERT ({identifier(column)}), DROP ON {target} TO {identifier(user)}@`%`"
    expected = {Grant(target, "INSERT", column), Grant(target, "DROP")}
    assert read_grants([line], (user, "%")).privileges == expected


KNOWN = {"SELECT", "EXECUTE", "EVENT", "SUPER", "SET USER", "CONNECTION ADMIN", "GRANT OPTION"}


@pytest.mark.parametrize(
    ("grant", "split_super", "expected"),
    [
        (Grant(GLOBAL, "ALL PRIVILEGES"), False, KNOWN - {"GRANT OPTION"}),
        (Grant(Target("shop"), "ALL PRIVILEGES"), False, {"SELECT", "EXECUTE", "EVENT"}),
        (Grant(TABLE, "ALL PRIVILEGES"), False, {"SELECT"}),
        (Grant(GLOBAL, "CONNECTION_ADMIN"), True, {"CONNECTION ADMIN"}),
        (Grant(GLOBAL, "BACKUP_ADMIN"), True, set()),
        (Grant(GLOBAL, "SUPER"), False, {"SUPER"}),
        (Grant(GLOBAL, "SUPER"), True, {"SUPER", "SET USER", "CONNECTION ADMIN"}),
    ],
)
def test_privileges_in_the_members_terms(grant: Grant, split_super: bool, expected: set[str]) -> None:
    assert {result.privilege for result in translated([grant], KNOWN, split_super=split_super)} == expected


@pytest.mark.parametrize(
    ("host", "expected"), [("10.0.0.0/8", "10.0.0.0/255.0.0.0"), ("", "%"), ("::1", "::1")]
)
def test_hosts_in_the_members_terms(host: str, expected: str) -> None:
    assert mariadb_host(host) == expected


def test_system_accounts_are_never_read() -> None:
    system = ["", "mysql", "mysql.sys", "mariadb.sys", "rdsadmin", "galera_swarm_writer", "swarm_monitoring"]
    assert [user for user in (*system, "mysqluser", "public") if not is_system(user)] == [
        "mysqluser",
        "public",
    ]


def selected(account: Account, *wanted: str) -> tuple[dict[str, Account], dict[str, str]]:
    listing = Listing({account.name: account}, refused={"odd@%": "it is odd"})
    return select(listing, wanted, ["declared@%"], "migrate@%", lambda plugin: plugin == NATIVE[0])


@pytest.mark.parametrize(
    ("account", "reason"),
    [
        (replace(APP, user="root", host="10.%"), "own root"),
        (replace(APP, user="declared"), "database.users"),
        (replace(APP, user="migrate"), "replication account"),
        (replace(APP, user="odd"), "it is odd"),
        (replace(APP, host="%.example.com"), "host names"),
        (replace(APP, credentials=Credentials(methods=(("pam", "secret"),))), "authenticate it with pam"),
    ],
)
def test_accounts_that_are_skipped(account: Account, reason: str) -> None:
    desired, skipped = selected(account)
    assert desired == {}
    assert reason in skipped[account.name]
    assert "secret" not in f"{skipped}{account}"


def test_only_privileges_on_wanted_databases_are_copied() -> None:
    kept = [Grant(target, "SELECT") for target in (GLOBAL, TABLE, Target("sh%"))]
    others = [Grant(target, "SELECT") for target in (Target("mysql"), Target(r"sho\_"), Target("sh%", "t"))]
    assert selected(granted(*kept, *others), "shop")[0] == {"app@%": granted(*kept)}


def holding(name: str, privilege: str, *roles: str) -> Account:
    user, _, host = name.partition("@")
    privileges = frozenset({Grant(TABLE, privilege)})
    return replace(APP, user=user, host=host, privileges=privileges, roles=frozenset(roles))


def test_roles_become_direct_privileges_and_locked_accounts() -> None:
    accounts = [
        holding("app@%", "SELECT", "outer", "partial", "absent"),
        holding("outer", "INSERT", "inner"),
        holding("inner", "UPDATE", "outer"),
        holding("partial", "DROP"),
        holding("app", "ALTER"),
    ]
    listing = Listing({account.name: account for account in accounts}, refused={"partial": "it is odd"})
    desired = select(listing, (), (), "", lambda _: True)[0]
    assert desired["app@%"] == granted(*(Grant(TABLE, name) for name in ("SELECT", "INSERT", "UPDATE")))
    assert desired["outer@%"].credentials == STAND_IN
    assert {grant.privilege for grant in desired["outer@%"].privileges} == {"INSERT", "UPDATE"}
    assert all(account.host and not account.roles for account in desired.values())


@pytest.mark.parametrize(
    ("own", "on", "inherited"),
    [
        ({"sh%": "SELECT"}, "shop", {"SELECT"}),
        ({"my_shop": "SELECT"}, r"my\_shop", {"SELECT"}),
        ({r"my\_shop": "SELECT"}, "my_shop", set()),
        ({"sh_": "SELECT"}, "sh%", set()),
        ({"%": "DROP", "sh%": "SELECT"}, "shop", {"SELECT"}),
        ({"sh%": "DROP", "shop": "SELECT"}, "shop", {"SELECT"}),
    ],
)
def test_a_roles_grant_hides_no_wider_grant_of_its_user(
    own: dict[str, str], on: str, inherited: set[str]
) -> None:
    of_user = {Grant(Target(database), privilege) for database, privilege in own.items()}
    found = merged([of_user, {Grant(Target(on), "INSERT")}])
    assert {grant.privilege for grant in found if grant.target == Target(on)} == {"INSERT", *inherited}


@pytest.mark.parametrize(
    ("present", "ours", "is_managed"),
    [
        (None, [], True),
        (APP, [], True),
        (granted(Grant(GLOBAL, "SELECT")), [], False),
        (replace(APP, credentials=Credentials(methods=((NATIVE[0], "*OTHER"),))), [], False),
        (granted(Grant(GLOBAL, "SELECT")), ["app@%"], True),
    ],
)
def test_only_our_accounts_are_altered(present: Account | None, ours: list[str], is_managed: bool) -> None:
    divided = divide({"app@%": APP}, {"app@%": present} if present else {}, ours)
    assert divided == (({"app@%": APP}, []) if is_managed else ({}, ["app@%"]))


def test_column_privileges_are_granted_again_after_a_revoke_on_their_table() -> None:
    column = Grant(TABLE, "SELECT", "a")
    assert list(changes(granted(column, Grant(TABLE, "SELECT")), granted(column), repr)) == [
        "REVOKE SELECT ON `shop`.`t` FROM `app`@`%`",
        "GRANT SELECT (`a`) ON `shop`.`t` TO `app`@`%`",
    ]


@pytest.mark.parametrize(
    ("account", "is_locked", "is_shared"),
    [
        (granted(Grant(TABLE, "INSERT"), Grant(GLOBAL, "PROCESS")), True, False),
        (granted(Grant(Target("shop", "p", "PROCEDURE"), "EXECUTE")), True, False),
        (granted(Grant(TABLE, "INSERT"), Grant(Target("blog"), "SELECT")), False, True),
        (granted(Grant(TABLE, "SELECT"), Grant(Target("blog"), "INSERT")), False, False),
        (granted(Grant(TABLE, "INSERT"), READ_ONLY_ADMIN), False, False),
        (replace(granted(Grant(TABLE, "INSERT")), credentials=STAND_IN), False, False),
    ],
)
def test_a_cutover_locks_the_accounts_of_moved_applications(
    account: Account, is_locked: bool, is_shared: bool
) -> None:
    assert tuple(map(bool, writers({"app@%": account}, ["shop"], ["blog"]))) == (is_locked, is_shared)


DIRECT, MARK = "READ_ONLY ADMIN ON *.*", "SHOW VIEW ON `galera-swarm-demoted`.*"
MARKED = frozenset({DEMOTED})


@pytest.mark.parametrize(
    ("had", "has", "held", "is_read_only", "expected"),
    [
        (True, True, None, True, []),
        (True, True, MARKED, False, []),
        (False, True, None, False, [f"GRANT {DIRECT} TO"]),
        (False, True, None, True, [f"GRANT {MARK} TO"]),
        (True, False, None, True, [f"REVOKE {DIRECT} FROM"]),
        (True, False, MARKED, True, [f"REVOKE {MARK} FROM"]),
        (True, False, MARKED | {READ_ONLY_ADMIN}, True, [f"REVOKE {DIRECT} FROM", f"REVOKE {MARK} FROM"]),
    ],
)
def test_a_mark_stands_for_read_only_admin(
    had: bool, has: bool, held: frozenset[Grant] | None, is_read_only: bool, expected: list[str]
) -> None:
    old, new = (granted(READ_ONLY_ADMIN) if holds else APP for holds in (had, has))
    statements = changes(*as_demoted(old, new, held, is_read_only=is_read_only), repr)
    assert [statement.removesuffix(" `app`@`%`") for statement in statements] == expected
