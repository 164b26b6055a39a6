"""Database setups measured in turns, with a fake clock."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from unittest.mock import Mock

import pytest

from bench.database import contest
from bench.database.contest import Setup, Turn, in_sliced_turns, in_turns, mean_of
from bench.database.slices import Side
from bench.database.sysbench import Access, SysbenchError

CUT_OFF = SysbenchError("lost connection")


def way(name: str) -> Setup:
    return Setup(Access(name, 3306, "a-word"), [f"{name}-1"], beside=[f"{name}-1", f"{name}-balancer"])


@pytest.fixture
def seen(monkeypatch: pytest.MonkeyPatch) -> list[tuple[str, list[str]]]:
    """Return which setup was measured, and in which containers only the servers ran meanwhile."""
    found: list[tuple[str, list[str]]] = []
    still: list[str] = []

    @contextmanager
    def standing_still(containers: Sequence[str]) -> Iterator[None]:
        still.extend(containers)
        yield
        still.clear()

    def measured(setup: Setup) -> Turn:
        found.append((setup.access.host, list(still)))
        return Turn(float(len(found)), 0.0)

    monkeypatch.setattr(contest, "helpers_paused", standing_still)
    monkeypatch.setattr(contest, "_measured", measured)
    return found


def test_all_take_turns_in_an_order_that_changes_and_the_first_does_not_count(
    seen: list[tuple[str, list[str]]],
) -> None:
    found = in_turns({"a": way("a"), "b": way("b")}, turns=2)
    assert [name for name, _ in seen] == ["b", "a", "a", "b", "b", "a"]
    assert {name: [turn.rate for turn in turns] for name, turns in found.items()} == {
        "a": [3.0, 6.0],
        "b": [4.0, 5.0],
    }


def test_helper_processes_of_other_setups_are_paused(seen: list[tuple[str, list[str]]]) -> None:
    in_turns({"a": way("a"), "b": way("b")}, turns=1)
    assert seen[0] == ("b", ["a-1", "a-balancer"])
    assert seen[1] == ("a", ["b-1", "b-balancer"])


def fake_measurements(monkeypatch: pytest.MonkeyPatch, *results: float | Exception) -> None:
    monkeypatch.setattr(contest, "_answers", lambda access: True)
    monkeypatch.setattr(contest, "server_seconds", lambda container: 0.0)
    monkeypatch.setattr(contest, "writing_transactions", Mock(side_effect=results))


def test_clients_that_were_cut_off_are_measured_again(monkeypatch: pytest.MonkeyPatch) -> None:
    fake_measurements(monkeypatch, CUT_OFF, 100.0)
    assert contest._measured(way("a")).rate == 100.0


def test_clients_that_are_cut_off_in_every_attempt_are_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    fake_measurements(monkeypatch, *[CUT_OFF] * contest.ATTEMPTS, 100.0)
    with pytest.raises(SysbenchError, match="lost connection"):
        contest._measured(way("a"))


def test_turns_count_as_one_long_one() -> None:
    assert mean_of([Turn(100.0, 4.0), Turn(300.0, 2.0)]) == Turn(200.0, 2.5)


def test_in_sliced_turns_each_is_counted_by_its_own_seconds(monkeypatch: pytest.MonkeyPatch) -> None:
    committed, orders = {"a": 0, "b": 0}, []

    @contextmanager
    def running(access: Access) -> Iterator[int]:
        committed[access.host] += 1000  # until they are stopped: not counted
        yield ord(access.host)

    def in_slices(sides: Mapping[str, Side], _: int) -> dict[str, float]:
        orders.append("".join(sides))
        assert sides["a"] == Side(ord("a"), [2])
        committed["a"] += 100 * len(orders)
        committed["b"] += 600
        return {"a": 2.0, "b": 4.0}

    for name, fake in {
        "running": running,
        "in_slices": in_slices,
        "send": lambda *_: None,
        "helper_pids": lambda containers: [len(containers)],
        "server_seconds": lambda container: 6.0 * len(orders),
        "_answers": lambda access: True,
        "_committed": lambda access: committed[access.host],
    }.items():
        monkeypatch.setattr(contest, name, fake)
    found = in_sliced_turns({"a": way("a"), "b": way("b")}, turns=2)
    assert orders == ["ba", "ab", "ba"]
    assert found == {"a": [Turn(100.0, 0.03), Turn(150.0, 0.02)], "b": [Turn(150.0, 0.01)] * 2}
