"""Tests how the benchmark measures a container's memory."""

import subprocess
from pathlib import Path

import pytest

from bench.backups import MOST


@pytest.mark.parametrize(
    ("statistics", "most"),
    [
        ("cache 900\nrss 5\ntotal_cache 900\ntotal_rss 700\n", 700),
        ("anon 4\nfile 900\nanon_thp 9\n", 4),
        ("", 0),
    ],
    ids=["first version", "second version", "none"],
)
def test_anonymous_memory_counts_without_the_page_cache(tmp_path: Path, statistics: str, most: int) -> None:
    enough, file = tmp_path / "enough", tmp_path / "memory.stat"
    enough.touch()
    file.write_text(statistics)
    done = subprocess.run(
        ["sh", "-c", MOST, "sh", enough, tmp_path / "missing", file],
        capture_output=True,
        text=True,
        check=True,
        timeout=30,
    )
    assert done.stdout == f"{most}\n"
    assert not enough.exists()
