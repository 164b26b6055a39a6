"""A directory of a container that gets a volume: copied once, from a container that has none there yet."""

from pathlib import Path

import pytest

from tests.unit.components.host.bash import run_functions

DOCKER = """
room="${0%/fake-bin/*}"
case "$1 $2" in
  "ps -q") cat "$room/container" ;;
  "inspect -f") cat "$room/mounts" ;;
  "exec c0ffee") [ -e "$room/old" ] ;;
  "volume create") mkdir "$room/volume"; echo kept ;;
  "volume inspect") echo "$room/volume" ;;
  "cp c0ffee:/opt/known/.") [ "$3$(cat "$room/old")" != -broken ] && tar -c -C "$room" old ;;
esac
"""


def keep(room: Path, *, container: bool = True, mounts: str = "/data", old: str | None = "text") -> str:
    """Return the script's words, where a container has those mounts, and `old` in a file of its directory."""
    (room / "container").write_text("c0ffee\n" if container else "")
    (room / "mounts").write_text(f"{mounts}\n")
    if old is not None:
        (room / "old").write_text(old)
    done = run_functions(
        room,
        files=["kept_directory"],
        values={"service": "node-1", "directory": "/opt/known", "volume": "kept"},
        fakes={"docker": DOCKER},
        call="keep_directory",
    )
    assert done.returncode == (1 if done.stderr else 0)
    return done.stderr


def test_files_of_a_running_container_go_to_the_volume(tmp_path: Path) -> None:
    assert keep(tmp_path) == ""
    assert (tmp_path / "volume/old").read_text() == "text"


@pytest.mark.parametrize(
    "given",
    [
        pytest.param({"container": False}, id="a new service"),
        pytest.param({"mounts": "/data\n/opt/known"}, id="it has the volume"),
        pytest.param({"old": None}, id="an image without that directory"),
    ],
)
def test_nothing_is_made_where_there_is_nothing_to_keep(given: dict[str, str], tmp_path: Path) -> None:
    assert keep(tmp_path, **given) == ""  # type: ignore[arg-type]
    assert not (tmp_path / "volume").exists()


def test_a_copy_that_fails_stops_the_run(tmp_path: Path) -> None:
    output = keep(tmp_path, old="broken")
    assert "cannot copy /opt/known of node-1 to the volume kept" in output
