"""The comparison with a release, on fake clusters."""

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from bench.database import release
from bench.database.contest import Setup, Turn
from bench.database.slices import Side
from bench.database.sysbench import Access
from bench.stage import Stage
from tests.e2e.stack import Stack


@pytest.mark.parametrize(("writes", "pause", "verdict"), [(95.1, 1.24, "ok"), (94.9, 1.26, "over")])
def test_each_figure_compares_today_with_the_release(
    monkeypatch: pytest.MonkeyPatch, writes: float, pause: float, verdict: str
) -> None:
    """The release writes 100 transactions a second, pauses for 1 s, and reads twice as fast."""
    reads = Counter[str]()

    @contextmanager
    def running(access: Access, *_: str, **__: int) -> Iterator[int]:
        reads[access.host] += 5000  # until they are stopped: not counted
        yield access.port

    def in_slices(sides: Mapping[str, Side], _: int) -> dict[str, float]:
        assert {side.clients for side in sides.values()} == {6447}
        reads.update(new=100 if sides["today"].beside else 200, old=800)
        return {"today": 1.0, "0.7.0": 2.0}

    for name, fake in {
        "build": lambda: None,
        "default_cluster": lambda is_release: nullcontext(
            SimpleNamespace(members="old" if is_release else "new")
        ),
        "with_tables": lambda cluster: nullcontext(Setup(Access(cluster.members, 6446, "a-word"), [])),
        "in_sliced_turns": lambda setups, turns: {
            side: [Turn(writes if setup.access.host == "new" else 100.0, 1.0)] * turns
            for side, setup in setups.items()
        },
        "writing_site": lambda cluster: nullcontext(
            SimpleNamespace(pause_of=lambda _: pause if cluster.members == "new" else 1.0)
        ),
        "running": running,
        "in_slices": in_slices,
        "send": lambda *_: None,
        "_reads": reads.__getitem__,
    }.items():
        monkeypatch.setattr(release, name, fake)
    stage = Stage(Stack(name="none", config_file=Path()))

    release.beside_release(stage)

    assert [figure.verdict for figure in stage.figures if figure.target] == [verdict, verdict]
    assert [figure.value for figure in stage.figures if " reads, " in figure.what] == [0.5, 0.25] * 2
