"""How a member measures its memory, from fake files of the kernel."""

from pathlib import Path

import pytest

from tests.unit.services.supervisor.fake_kernel import kernel_with

MB = 1 << 20


def machine(available: int, swapped: int = 0) -> dict[str, str]:
    return {
        "7/status": f"RssAnon:\t  1024 kB\nRssFile:\t  1 kB\nVmSwap:\t  {swapped << 10} kB\n",
        "meminfo": f"MemTotal:  {4096 << 10} kB\nMemFree:  1024 kB\nMemAvailable:  {available << 10} kB\n",
    }


def v2(limit: int | str, used: int) -> dict[str, str]:
    statistics = f"anon {used * MB}\nfile {900 * MB}\nshmem {10 * MB}\nshmem_thp 0\ninactive_anon 1\n"
    return {"memory.max": f"{limit}\n", "memory.stat": statistics}


def v1(limit: int, used: int) -> dict[str, str]:
    totals = f"total_cache {900 * MB}\ntotal_rss {used * MB}\ntotal_rss_huge 0\ntotal_shmem {10 * MB}\n"
    return {"memory/memory.stat": f"rss 1\nhierarchical_memory_limit {limit}\n{totals}"}


ZFS = {"spl/kstat/zfs/arcstats": f"c  4  1\nc_min  4  {100 * MB}\nsize  4  {1100 * MB}\ndata_size  4  1\n"}
#: The reserve is 256 MB on this machine, and 68 MB in a container of 640 MB.
SPARE = {
    "no cgroups": (machine(1000), 744),
    "v2 without a limit": (machine(200) | v2("max", 3000), -56),
    "v1 without a limit": (machine(200) | v1(9223372036854771712, 3000), -56),
    "v2, full of page cache": (machine(3000) | v2(640 * MB, 400), 162),
    "v1, full of page cache": (machine(3000) | v1(640 * MB, 400), 162),
    "near the limit": (machine(3000) | v2(640 * MB, 600), -38),
    "the machine is tighter than the limit": (machine(300) | v2(640 * MB, 400), 44),
    "swapping keeps memory available": (machine(400, swapped=300), -156),
    "swapping keeps the container below its limit": (machine(3000, swapped=200) | v2(640 * MB, 400), -38),
    "the cache of ZFS": (machine(200) | ZFS, 944),
}


@pytest.mark.parametrize(("files", "megabytes"), SPARE.values(), ids=SPARE)
def test_spare_memory(tmp_path: Path, files: dict[str, str], megabytes: int) -> None:
    memory = kernel_with(files, tmp_path).memory(7)
    assert memory
    assert memory.spare == megabytes << 10


@pytest.mark.parametrize("status", [{}, {"8/status": "State:\tZ (zombie)\n"}])
def test_a_dead_server_has_no_figures(tmp_path: Path, status: dict[str, str]) -> None:
    kernel = kernel_with(machine(1000) | status, tmp_path)
    assert kernel.memory(8) is None
    assert not kernel.faults(8, 0).by_thread


def test_the_faults_of_threads_with_any_name(tmp_path: Path) -> None:
    files = {"7/task/8/stat": "8 (a) b) R 1 1 1 0 -1 0 1000 0 5\n", "7/task/9/ended": ""}
    assert kernel_with(files, tmp_path).faults(7, 0).by_thread == {8: 1000}
