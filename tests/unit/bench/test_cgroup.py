"""Both versions of cgroups give the same figures."""

import subprocess
from pathlib import Path

import pytest

from bench import cgroup

FILES = {
    "first version": {
        "cpuacct/cpuacct.usage": "2500000000\n",
        "memory/memory.stat": "cache 900\nrss 5\ntotal_cache 900\ntotal_rss 700\n",
    },
    "second version": {
        "cpu.stat": "usage_usec 2500000\nuser_usec 9\n",
        "memory.stat": "anon 700\nfile 900\nanon_thp 9\n",
    },
}


@pytest.fixture(params=FILES)
def root(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    for name, text in FILES[request.param].items():
        (path := tmp_path / "sys/fs/cgroup" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return tmp_path


def test_the_figures_from_outside(root: Path) -> None:
    assert cgroup.processor_seconds(cgroup.read_below(root, cgroup.CPU)) == 2.5
    assert cgroup.anonymous_bytes(cgroup.read_below(root, cgroup.MEMORY)) == 700


def test_the_command_prints_the_file_that_exists(root: Path) -> None:
    first, second = (f"{root}{name}" for name in cgroup.CPU)
    output = subprocess.check_output(["sh", "-c", cgroup.read_command((first, second))], text=True)
    assert cgroup.processor_seconds(output) == 2.5
