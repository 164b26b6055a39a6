"""Tables that differ between members: named in `make status`, and no reason for another exit status."""

from typing import Any

import pytest

from galera_swarm.cli.status.cluster import is_whole
from galera_swarm.cli.status.live import MemberNow
from galera_swarm.cli.status.tables import TablesNow, table_warnings, tables_now
from tests.unit.cli.status.fake_stack import SYNCED, asked, ok, outputs, shown


@pytest.mark.parametrize(
    ("rows", "begins"),
    [
        ([], []),
        ([("engine", 1, "shop.log", "MyISAM")], ["1 table is not InnoDB: shop.log (MyISAM)\n"]),
        (
            [
                ("engine", 9, "a.b", "Aria"),
                ("engine", 9, "a.c", "MEMORY"),
                ("key", 2, "a.d", "-"),
                ("key", 2, "a.e=f", "-"),
            ],
            [
                "9 tables are not InnoDB: a.b (Aria), a.c (MEMORY) and 7 more\n",
                "2 tables have no primary key: a.d, a.e=f\n",
            ],
        ),
    ],
)
def test_a_number_and_the_first_few(rows: list[Any], begins: list[str]) -> None:
    warnings = list(table_warnings(tables_now(rows)))
    assert [text[: len(begin)] for text, begin in zip(warnings, begins, strict=True)] == begins
    assert all("docs/how-to/" in text for text in warnings)


def test_they_are_on_the_screen_and_the_cluster_is_whole(servers: dict[str, Any], tmp_path: Any) -> None:
    servers |= {f"10.0.0.{n}": ok(SYNCED) for n in (2, 3)}
    servers["10.0.0.1"] = ok(SYNCED + "table=engine\t1\tshop.log\tMyISAM\n")
    now = asked(tmp_path, outputs())
    assert "1 table is not InnoDB: shop.log (MyISAM)" in shown(outputs(), now)
    assert is_whole(outputs()["database"], now.members)


def test_a_member_without_such_tables_has_no_warning() -> None:
    assert MemberNow(member="a", server="b").tables == ()
    assert tables_now([("key", 1, "x.y", "-")]) == (TablesNow(kind="key", count=1, first=("x.y",)),)


def test_a_tables_name_cannot_control_the_terminal() -> None:
    (found,) = tables_now([("key", 1, "x.\x1b[2J\ny", "-")])
    assert found.first[0].isprintable()


def test_a_search_that_timed_out_is_reported_once() -> None:
    (warning,) = table_warnings(tables_now([("late", 0, "-", "-")] * 2))
    assert "could not be listed" in warning
