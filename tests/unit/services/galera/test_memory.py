"""Tests how a member measures its memory and reports a shortage. An end-to-end module ends real sessions."""

from pathlib import Path

import pytest

from providers.galera.reports import parse_report
from tests.unit.services.galera.shell import FakePeers, Shell

MB = 1 << 20


@pytest.fixture
def member(tmp_path: Path) -> Shell:
    return FakePeers(tmp_path).member("galera-1", "10.0.0.1")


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
def test_spare_memory(member: Shell, tmp_path: Path, files: dict[str, str], megabytes: int) -> None:
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    places = {"proc_dir": str(tmp_path), "cgroup_dir": str(tmp_path)}
    call = "server_pid=7; read_server_size && read_spare_memory && echo $((spare / 1024))"
    assert member.run(call, stdin="", **places) == str(megabytes)


#: Growing threads; then in MB their growth rate, the spare memory, and what the guard takes for spare.
CROWDS = {
    "a crowd that would reach the reserve in time": (60, 200, 150, -50),
    "a crowd with room left": (60, 200, 250, 250),
    "a crowd on a busy machine": (60, 50, 150, -30),
    "a crowd that has stopped growing": (60, 0, 40, 40),
    "a few sessions, which are ended quickly": (3, 200, 150, 150),
}


@pytest.mark.parametrize(("threads", "growth_rate", "spare", "expected"), CROWDS.values(), ids=CROWDS)
def test_only_a_fast_crowd_is_ended_early(
    member: Shell, tmp_path: Path, threads: int, growth_rate: int, spare: int, expected: int
) -> None:
    for thread in range(100):
        (task := tmp_path / "7" / "task" / str(thread)).mkdir(parents=True)
        (task / "stat").write_text(f"{thread} (a b) R 1 1 1 0 -1 0 {1000 * (thread < threads)} 0\n")
    state = f"server_pid=7 size_before=0 size={200 << 10} reserve={68 << 10}"
    state += f" growth_rate={growth_rate << 10} spare={spare << 10}"
    call = f"declare -A faults_before=(); {state}; anticipate_crowd; echo $((spare / 1024))"
    assert member.run(call, stdin="", proc_dir=str(tmp_path)) == str(expected)


@pytest.mark.parametrize("account", ["reports", "", "a\"b\\ $(false) ] ü'"])
def test_the_account_that_held_most_is_named(member: Shell, account: str) -> None:
    ended = f"ended\t30720\tshop\nended\t20480\t{account}\nended\t20480\t{account}\n"
    member.run("record_killed_sessions", stdin=ended)
    report = parse_report((member.run_dir / "incident").read_text())
    assert report.code == "memory-short"
    assert (
        f"2 session(s) of the account {account} that had allocated about 40 MiB, and sessions of 1 other"
        in report.text
    )


@pytest.mark.parametrize(
    ("status", "short", "is_reported"), [(137, "yes", True), (137, "", False), (0, "yes", False)]
)
def test_a_kill_during_a_shortage_is_reported(
    member: Shell, status: int, short: str, is_reported: bool
) -> None:
    (member.run_dir / "memory_short").write_text(short)
    assert ("[v1 memory-killed]" in member.run(f"server_status={status}; record_memory_kill")) == is_reported
    assert (member.run_dir / "step_down").exists() == is_reported


@pytest.mark.parametrize("flavor", ["flavor", "percona/flavor"])
@pytest.mark.parametrize(
    ("grants", "user"),
    [
        ("GRANT PROCESS, CONNECTION ADMIN ON *.* TO `mysql`@`localhost` IDENTIFIED VIA unix_socket", "mysql"),
        ("GRANT CONNECTION_ADMIN,SYSTEM_USER ON *.* TO `mysql`@`localhost`", "mysql"),
        ("GRANT RELOAD, PROCESS ON *.* TO `mysql`@`localhost` IDENTIFIED VIA unix_socket", "root"),
        ("", "root"),
    ],
)
def test_sessions_are_killed_as_mysql_or_else_as_root(
    shell: Shell, flavor: str, grants: str, user: str
) -> None:
    """root may have another password by then than this container's secret."""
    shell.flavor = flavor
    for role in ("root", "monitor"):
        (shell.peers.root / "secrets" / f"galera_{role}_password").write_text(f"{role}'s\n")
    shell.peers.program("mariadb", f"echo '{grants}'")
    assert f"user={user}\n" in shell.run('write_kill_login "$run_dir/login"; cat "$run_dir/login"; echo .')
