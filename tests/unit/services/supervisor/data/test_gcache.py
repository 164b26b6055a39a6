"""Tests how the scan of the gcache after a crash is shortened."""

import pytest

from galera_swarm.services.supervisor.data.gcache import shorten_scan
from tests.unit.services.supervisor.data.volumes import IdleMember


@pytest.mark.parametrize(
    ("version", "synced", "filler", "added"),
    [(2, 0, b"\0", "offset: 1280\n"), (2, 0, b"x", ""), (2, 1, b"\0", ""), (3, 0, b"\0", "")],
    ids=["crashed", "wrapped", "shut down", "another format"],
)
def test_the_offset_of_a_gcache(tmp_path, version, synced, filler, added) -> None:
    def cache(more: str) -> bytes:
        preamble = f"Version: {version}\nGID: {'a' * 36}\nsynced: {synced}\n{more}\n"
        return preamble.encode().ljust(1280, b"\0") + b"write sets".ljust(16 << 20, filler)

    volume = IdleMember(tmp_path).volume
    (file := volume.data / "galera.cache").write_bytes(cache(""))
    for _ in range(2):
        shorten_scan(volume, is_joining=True)
    assert file.read_bytes() == cache(added)


@pytest.mark.parametrize(
    ("is_joining", "synced", "used_mib", "stays"),
    [(True, 0, 257, False), (True, 0, 255, True), (True, 1, 257, True), (False, 0, 257, True)],
)
def test_only_a_crashed_joiner_deletes_its_gcache(tmp_path, is_joining, synced, used_mib, stays) -> None:
    volume = IdleMember(tmp_path).volume
    with (path := volume.data / "galera.cache").open("wb") as file:
        file.write(f"Version: 2\nGID: {'a' * 36}\nsynced: {synced}\n\n".encode())
        file.seek((used_mib << 20) - 1)
        file.write(b"x")
        file.truncate(512 << 20)
    shorten_scan(volume, is_joining=is_joining)
    assert path.exists() == stays
