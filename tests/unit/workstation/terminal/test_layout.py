"""Tables and paragraphs on any screen: nothing is cut, and nothing to copy is broken."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.workstation.terminal.device import PIPE, Device, Text
from galera_swarm.workstation.terminal.layout import Table, lay_out
from galera_swarm.workstation.terminal.wrapping import width_of, wrap


def backups() -> Table:
    table = Table("ID", "SIZE", "MEMBER", "TIME", optional=("TIME", "SIZE"))
    table.add_row("0a1b2c3d", "12 MiB", Text("galera-1", "red"), "2026-12-26 20:22:55")
    return table


@pytest.mark.parametrize(
    ("columns", "lines"),
    [
        (47, ["ID        SIZE    MEMBER    TIME", "0a1b2c3d  12 MiB  galera-1  2026-12-26 20:22:55"]),
        (
            46,
            [
                "ID        MEMBER    TIME",
                "0a1b2c3d  galera-1  2026-12-26 20:22:55",
                "To see SIZE too, add `| cat`.",
            ],
        ),
        (30, ["ID        SIZE    MEMBER", "0a1b2c3d  12 MiB  galera-1", "To see TIME too, add `| cat`."]),
        (17, ["ID      0a1b2c3d", "SIZE    12 MiB", "MEMBER  galera-1", "TIME", "2026-12-26 20:22:55", ""]),
    ],
)
def test_a_table_loses_its_least_important_columns_and_then_becomes_records(
    columns: int, lines: list[str]
) -> None:
    assert lay_out([backups()], Device(columns)) == lines


def test_colour_moves_no_column() -> None:
    coloured = lay_out([backups()], Device(80, has_colour=True))
    assert "\033[31mgalera-1\033[0m" in coloured[1]
    assert list(map(width_of, coloured)) == list(map(len, lay_out([backups()], PIPE)))


def test_a_wide_character_takes_two_columns() -> None:
    table = Table("DATABASE", "N")
    table.add_row("店舗店舗店", "1")
    assert lay_out([table], PIPE) == ["DATABASE    N", "店舗店舗店  1"]


@pytest.mark.parametrize("device", [PIPE, Device(12), Device(12, has_colour=True)])
def test_users_text_is_not_markup(device: Device) -> None:
    words = ["[bold]a[/bold]", "[/]", ":smile:", "\\[x]", "[link=a]"]
    table = Table("A", wrapped="A")
    table.add_row(Text(" ".join(words), "red"))
    shown = "\n".join(lay_out([" ".join(words), table], device))
    assert [shown.count(word) for word in words] == [2] * len(words)


def test_an_emoji_of_several_characters_takes_two_columns() -> None:
    assert width_of("👩\N{ZERO WIDTH JOINER}💻") == 2


@given(st.text("ab表 \t\r\x07-`", max_size=60), st.integers(1, 30))
def test_wrapping_loses_only_white_space(text: str, columns: int) -> None:
    assert "".join("".join(wrap(text, columns)).split()) == "".join(text.split())


NAMES = st.text("abc-.:1", min_size=1, max_size=60)


@given(st.lists(st.tuples(NAMES, NAMES, st.lists(NAMES, max_size=6)), max_size=4), st.integers(20, 200))
def test_every_name_is_whole_and_only_a_single_name_exceeds_the_screen(
    rows: list[tuple[str, str, list[str]]], columns: int
) -> None:
    table = Table("A", "B", "WHY", wrapped="WHY")
    for first, second, words in rows:
        table.add_row(first, second, " ".join(words))
    lines = lay_out([table], Device(columns))
    assert {name for *names, words in rows for name in (*names, *words)} <= set(" ".join(lines).split())
    assert [line for line in lines if len(line) > columns and " " in line] == []
    assert len(lay_out([table], PIPE)) == 1 + len(rows)


@pytest.mark.parametrize(
    ("before", "piece", "after"),
    [
        ("They were equal at ", "2026-12-26 20:22:55 UTC.", " All is well."),
        ("If that lasts, run ", "`galera-swarm rejoin --server db-1`.", " It takes a minute."),
        ("  to fix it:  ", "galera-swarm status --stack dev,", " and repair what it reports"),
        ("  ", "galera-swarm resync --member galera-1 --donor galera-2 --stack dev", ""),
        ("  to fix it:  store it; then ", "galera-swarm down --kept --stack prod", ""),
        ("set it to false, run ", "galera-swarm up --stack prod,", " then down again"),
        ("Rename it with ", "pulumi state rename --stack prod 'urn:a::b' c", ""),
        ("  to fix it:  ", "rm -r .secrets .pulumi-state .sandbox", ""),
        ("  to fix it:  ", "sudo apt-get install -y python3-venv", ""),
        ("  to fix it:  ", "export GALERA_SWARM_BACKEND=file,", " with your options for it"),
        ("On the source, run: ", "GRANT RELOAD, SUPER ON *.* TO 'migrate'@'%';", " Or do it later."),
        ("", "ALTER TABLE `a; b`.`c. Dd` ADD PRIMARY KEY (`row_id`, `x`);", ""),
        ("", "sql_mode='STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION'", ""),
        ("    for example ", "WHERE `id` = 7 AND `name` = 'a b'", ""),
    ],
)
def test_what_users_copy_stays_on_one_line(before: str, piece: str, after: str) -> None:
    for columns in range(10, 100):
        lines = wrap(before + piece + after, columns)
        assert any(piece in line for line in lines), columns
        assert all(len(line) <= columns or line == piece for line in lines), columns
