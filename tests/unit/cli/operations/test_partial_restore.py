"""The command line of a partial restore and of a search, and the parsing of times."""

from datetime import UTC, datetime

import pytest

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.backup.extract import read_request
from galera_swarm.cli.operations.backup.moments import read_moment
from galera_swarm.cli.operations.errors import OperationError

NOW = datetime(2026, 12, 18, 16, 20, 5, tzinfo=UTC)


@pytest.mark.parametrize(
    ("text", "seconds_ago"),
    [
        ("2026-12-18 16:20:05", 0),
        ("2026-12-18t16:20:05z", 0),
        ("20261218T162005Z", 0),
        ("2026-12-18 16:20:05 UTC", 0),
        ("2026-12-18 16:20", 5),
        ("2026-12-18 17:20:05 +0100", 0),
        ("2026-12-18 11:20:05-05:00", 0),
        ("2026-12-18 17:20:05 Europe/Berlin", 0),
        ("2026-12-18T17:20:05+01:00[Europe/Berlin]", 0),
        ("2026-12-18 13:20:05 America/Argentina/Buenos_Aires", 0),
        ("10 minutes ago", 600),
        (" 1 Hour, 30 minutes and 5 seconds  ago ", 5405),
        ("1h30m ago", 5400),
        ("an hour ago", 3600),
        ("a day and an hour ago", 90000),
        ("1.5 days ago", 129600),
    ],
)
def test_moments(text: str, seconds_ago: int) -> None:
    assert (NOW - read_moment(text, NOW)).total_seconds() == seconds_ago


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("10 minutes", "is not a valid time"),
        ("1 month ago", "is not a valid time"),
        ("-5 minutes ago", "is not a valid time"),
        ("999999999 weeks ago", "is not a valid time"),
        ("2026-12-18 04:20:05 PM", "is not a valid time"),
        ("18.12.2026 16:20", "is not a valid time"),
        ("2026-12-18 16:20:05 CST", "not a known time zone"),
        ("2026-12-18 16:20:05 Europe/Atlantis", "not a known time zone"),
        ("2026-10-25 02:30:00 Europe/Berlin", "clocks changed"),
        ("2026-03-29 02:30:00 Europe/Berlin", "clocks changed"),
    ],
)
def test_what_could_be_misread_is_refused(text: str, words: str) -> None:
    with pytest.raises(OperationError, match=words):
        read_moment(text, NOW)


@pytest.mark.parametrize(
    ("text", "table"),
    [
        ("shop.orders", ("shop", "orders")),
        ("my shop.größe-1", ("my shop", "größe-1")),
        ("`a.b`.`c``d.e`", ("a.b", "c`d.e")),
    ],
)
def test_names_of_tables(text: str, table: tuple[str, str]) -> None:
    assert read_request([text, text], [], "copy").tables == [table]


@pytest.mark.parametrize(
    "words",
    [
        ["--table", "shop.orders"],
        ["--database", "shop"],
        ["--into", "copy"],
        ["--table", ""],
        ["--into", ""],
        ["--database", "", "--into", "copy"],
        ["--table", "orders", "--into", "copy"],
        ["--table", "a.b.c", "--into", "copy"],
        ["--table", "a.b", "--database", "a", "--into", "copy"],
        ["--database", "a", "--database", "b", "--into", "copy"],
        ["--database", "a", "--into", "x" * 65],
        ["--database", "a", "--into", "copy", "--absent", "galera-3"],
        ["TABLE=shop.orders"],
    ],
    ids=" ".join,
)
def test_an_incomplete_partial_restore_never_becomes_a_whole_one(
    words: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(
        "galera_swarm.cli.client.stack.DeployedStack.outputs", lambda _: pytest.fail("the stack was reached")
    )
    assert main(["restore", "--yes", *words], enter=False) == 1
    assert "--" in capsys.readouterr().err
