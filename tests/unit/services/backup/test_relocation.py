"""Definitions in a partial restore refer to the copy, or are refused."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.agent_common.tokens import tokens
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.loader import inserts
from galera_swarm.services.backup.backup_agent.relocation import (
    Name,
    OutsideError,
    Scope,
    disabled_event,
    relocate,
    relocate_table,
    sequences_of,
)

SCOPE = Scope(
    target="copy",
    sources=["shop", "second"],
    restored={Name("shop", "orders"), Name("shop", "shop")},
    objects={
        "shop": {"orders", "shop", "total"},
        "second": {"orders"},
        "audit": {"log"},
        "old": {"orders"},
        "information_schema": {"tables"},
    },
    columns={"id", "total"},
)


@pytest.mark.parametrize(
    ("text", "mode", "wanted"),
    [
        ("DELETE FROM shop.orders", "", "DELETE FROM `copy`.orders"),
        ("DELETE FROM `shop` /* c */ . -- d\n orders", "", "DELETE FROM `copy` /* c */ . -- d\n orders"),
        ("DO 1 /*!50001 + shop.f() */", "", "DO 1 /*!50001 + `copy`.f() */"),
        ("DO 1--shop.f()", "", "DO 1--`copy`.f()"),
        ('DELETE FROM "shop"."orders"', "ANSI_QUOTES", 'DELETE FROM `copy`."orders"'),
        ("DELETE FROM [shop].orders", "MSSQL", "DELETE FROM `copy`.orders"),
        ("DO '\\', shop.f(), ''", "NO_BACKSLASH_ESCAPES", "DO '\\', `copy`.f(), ''"),
        (
            "SELECT shop.id, shop.shop.id FROM shop.shop",
            "",
            "SELECT shop.id, `copy`.shop.id FROM `copy`.shop",
        ),
        ("DO '\\', audit.log', \"audit.log\", @audit.log # audit.log", "", None),
        ("SELECT audit.id, audit.* FROM orders audit", "", None),
        ("SET NEW.id = old.id", "", None),
        ("SELECT DATABASE(), `execute` FROM information_schema.tables", "", None),
    ],
)
def test_references_to_the_source_are_rewritten_to_the_copy(text: str, mode: str, wanted: str | None) -> None:
    assert relocate(text, mode, SCOPE) == (wanted or text)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("INSERT INTO audit.log VALUES (1)", "refers to `audit`.`log`"),
        ("INSERT INTO audit.created_later VALUES (1)", "refers to `audit`.`created_later`"),
        ("INSERT INTO audit.log SELECT audit.id FROM orders audit", "refers to `audit`.`log`"),
        ("DELETE FROM old.orders", "refers to `old`.`orders`"),
        ("SELECT * FROM second.orders", "refers to `second`.`orders`"),
        ("SELECT shop.total FROM shop", "can be a column or"),
        ("EXECUTE IMMEDIATE CONCAT('DELETE FROM sh', 'op.orders')", "dynamic SQL"),
        ("prepare s FROM @text", "dynamic SQL"),
        ("DROP DATABASE shop", "whole database"),
    ],
)
def test_what_may_reach_outside_is_refused(text: str, words: str) -> None:
    with pytest.raises(OutsideError, match=words):
        relocate(text, "", SCOPE)


@given(st.text(min_size=1), st.text())
def test_any_name_is_one_token_and_any_string_hides_its_content(name: str, text: str) -> None:
    string = "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"
    found = list(tokens(f"{string} {identifier(name)}.x"))
    assert [token.value for token in found] == [string, name, ".", "x"]


def test_a_table_keeps_only_the_foreign_keys_within_the_copy() -> None:
    keys = (
        "CONSTRAINT `a,(` FOREIGN KEY (`id`, `n`) REFERENCES `customers` (`id`, `n`) ON DELETE CASCADE",
        "CONSTRAINT `b` FOREIGN KEY (`id`) REFERENCES `second`.`items` (`id`)",
        "CONSTRAINT `c` FOREIGN KEY (`id`) REFERENCES `audit`.`orders` (`id`)",
    )
    head = (
        "CREATE TABLE `orders` (\n  `id` int DEFAULT nextval(`{}`.`s`) COMMENT ', CONSTRAINT x FOREIGN KEY'"
    )
    tail = "\n) ENGINE=InnoDB PARTITION BY KEY (`id`, `n`)"
    table, text = Name("shop", "orders"), ",\n  ".join([head.format("shop"), *keys]) + tail
    relocated, dropped = relocate_table(table, text, "copy", {table, Name("second", "items")})
    assert relocated == ",\n  ".join([head.format("copy"), keys[1].replace("`second`.", "")]) + tail
    assert dropped == [(Name("shop", "customers"), keys[0]), (Name("audit", "orders"), keys[2])]
    assert sequences_of(table, text) == [Name("shop", "s")]


@pytest.mark.parametrize("state", ["NOT PRESERVE ENABLE", "PRESERVE DISABLE ON SLAVE"])
@pytest.mark.parametrize("rest", ["DO SET @a = 'ENABLE'", "COMMENT 'do' DO DO 1"])
def test_an_event_is_disabled(state: str, rest: str) -> None:
    head = "CREATE EVENT `completion` ON SCHEDULE EVERY 1 DAY ON COMPLETION"
    assert disabled_event(f"{head} {state} {rest}", "") == f"{head} PRESERVE DISABLE {rest}"


def test_no_statement_exceeds_a_packet() -> None:
    large = ["1", f"X'{'ab' * 900}'", "NULL", f"X'{'cd' * 1000}'"]
    made = list(inserts("INSERT ", [["0"], large], 1024))
    assert sum(count for _, count in made) == 2
    sent = [statement for statements, _ in made for statement in statements]
    assert max(map(len, sent)) < 1024
    text = "".join(sent)
    assert (text.count("ab"), text.count("cd")) == (900, 1000)
    with pytest.raises(BackupError, match="raise max_allowed_packet"):
        list(inserts("INSERT ", [large], 950))
