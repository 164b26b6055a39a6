"""Tests the upgrade of the system tables, and the time zones that follow it."""

import pytest

from galera_swarm.services.supervisor.lifecycle.upgrade import Upgrade
from galera_swarm.services.supervisor.member import Notified
from tests.unit.services.supervisor.flavors.fake_image import FakeImage

#: Fails once per line of the file `refusals`, has no zones, and records its input.
FAKE_CLIENT = """
if [ -s "$RUN/refusals" ]; then
    sed -i 1d "$RUN/refusals"; echo "ERROR 1047 (08S01): not ready" >&2; exit 1
fi
cat >>"$RUN/given"
"""
SYNCED = Notified(status="synced", is_primary=True)


@pytest.fixture
def image(tmp_path, monkeypatch) -> FakeImage:
    image = FakeImage(tmp_path, monkeypatch)
    image.program("mariadb", FAKE_CLIENT)
    image.program("mariadb-upgrade", 'echo upgraded >>"$RUN/given"')
    image.program("mariadb-tzinfo-to-sql", "echo 'INSERT the zones;'")
    image.paths.log.touch()
    return image


def upgrade_of(image: FakeImage, tables: str) -> Upgrade:
    """Its member is Primary."""
    member = image.member("11.8.9")
    state = member.state
    state.server_pid, state.activity, state.notified, state.tables = 4711, "joining", SYNCED, tables
    return Upgrade(state, member.flavor, "11.8.9")


def finish(upgrade: Upgrade) -> None:
    assert any(upgrade.turn() is None for _ in range(20))


@pytest.mark.parametrize(
    ("server", "tables", "is_unfinished", "are_current"),
    [
        ("10.11.19", 101119, False, True),
        ("10.11.19", 101114, False, True),
        ("11.8.9", 110809, False, True),
        ("11.8.9", 101119, False, False),
        ("11.8.9", 110402, False, False),
        ("11.8.9", 110809, True, False),
    ],
)
def test_tables_fit_servers_of_their_release_series(
    image, server, tables, is_unfinished, are_current
) -> None:
    """A .frm file has the version of the server that created it in the four bytes from offset 51."""
    (mysql := image.paths.data / "mysql").mkdir()
    (mysql / "global_priv.frm").write_bytes(b"\xfe\x01" + bytes(49) + tables.to_bytes(4, "little") + bytes(9))
    if is_unfinished:
        (mysql / "galera_swarm_upgrade.frm").touch()
    assert image.flavor(server).are_tables_current() == are_current


def test_the_member_becomes_healthy_once_they_fit(image: FakeImage) -> None:
    upgrade = upgrade_of(image, "behind")
    upgrade.state.record_if_synced()
    assert not upgrade.state.was_synced
    upgrade.turn()
    assert (upgrade.state.tables, upgrade.state.was_synced) == ("fit", True)
    assert not list(image.paths.run.glob("login.*")), "no password is left behind"


def test_a_failure_is_reported_with_the_number_of_its_tries(image: FakeImage) -> None:
    """The number lets a rolling upgrade distinguish an old failure from a new one."""
    image.program("mariadb-upgrade", "echo 1114; echo is full; exit 1")
    upgrade = upgrade_of(image, "behind")
    seen = [upgrade.turn() and upgrade.state.tables for _ in range(4)]
    assert seen == ["behind", "behind", "failed 3 1114; is full", "failed 4 1114; is full"]


def test_a_member_that_becomes_primary_again_starts_no_second_upgrade(image: FakeImage) -> None:
    """That happens to a donor."""
    upgrade = upgrade_of(image, "behind")
    for notified in (SYNCED, Notified(status="joined", is_primary=True), SYNCED):
        upgrade.state.notified = notified
        finish(upgrade)
    assert [image.written("given").count(text) for text in ("upgraded\n", "INSERT the zones;")] == [1, 1]


def test_a_server_that_is_not_ready_for_time_zones_is_asked_again(image: FakeImage) -> None:
    (image.paths.run / "refusals").write_text("no\n" * 2)
    finish(upgrade := upgrade_of(image, "fit"))
    assert image.written("given").count("INSERT the zones;") == 1
    assert not upgrade.state.volume.has("zones")


def test_a_server_that_keeps_refusing_time_zones_is_reported_with_its_error(image: FakeImage) -> None:
    (image.paths.run / "refusals").write_text("no\n" * 99)
    finish(upgrade_of(image, "fit"))
    log = image.paths.log.read_text()
    assert "Could not load the time zones" in log
    assert "ERROR 1047" in log


def test_a_warning_of_the_client_is_no_time_zone(image: FakeImage) -> None:
    image.program("mariadb", f"echo 'WARNING: this option is deprecated' >&2{FAKE_CLIENT}")
    finish(upgrade_of(image, "fit"))
    assert "INSERT the zones;" in image.written("given")
