"""Tests what the lifecycle checks of the data before the first server, and after each."""

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from galera_swarm.services.supervisor.data import inconsistency
from galera_swarm.services.supervisor.flavors.base import series_of
from galera_swarm.services.supervisor.lifecycle.loop import Lifecycle
from tests.unit.services.supervisor.data.volumes import MARK, IdleMember


class ParkedError(Exception):
    pass


def lifecycle_of(member: IdleMember) -> Lifecycle:
    """The other parts are fakes. Its first pause raises ParkedError."""

    def fake_sleep(_seconds: float) -> None:
        raise ParkedError

    return Lifecycle(
        election=SimpleNamespace(state=member.state),
        position=SimpleNamespace(own=member.own, recovery=member.recovery),
        obstacles=None,
        launch=SimpleNamespace(version=member.flavor.version),
        process=None,
        guard=SimpleNamespace(distrust_skipped_ddl=lambda: None),
        schema=SimpleNamespace(turn=lambda: None),
        await_certificates=lambda: None,
        sleep=fake_sleep,
    )


@pytest.mark.parametrize(
    ("image", "served_by", "is_newer"),
    [
        ("10.11.19", "", False),
        ("10.11.19", "10.11.19", False),
        ("10.11.14", "10.11.19", False),
        ("11.8.9", "10.11.19", False),
        ("10.11.19", "11.8.9", True),
        ("10.11.19", "11.4.2", True),
        ("", "11.8.9", False),
    ],
)
def test_an_older_server_does_not_open_newer_data(tmp_path: Path, image, served_by, is_newer) -> None:
    member = IdleMember(tmp_path)
    member.flavor.version, member.flavor.series = image, series_of(image)
    member.volume.write("server", served_by)
    with pytest.raises(ParkedError) if is_newer else nullcontext():
        lifecycle_of(member)._await_compatible_image()
    assert (f"last used by server version {served_by}," in member.state.reason) == is_newer


@pytest.mark.parametrize(
    ("position", "status", "saved", "is_marked"),
    [
        (10, 137, 11, True),
        (11, 137, 11, False),
        (None, 137, 11, False),
        (10, 0, 11, False),
        (10, 137, 1, False),
    ],
)
def test_a_server_that_dies_before_the_vote_on_its_failure_gets_an_sst(
    tmp_path: Path, position: int | None, status: int, saved: int, is_marked: bool
) -> None:
    member = IdleMember(tmp_path)
    member.paths.log.write_text("2 [Warning] WSREP: Event 3 Write_rows_v1 apply failed: 135, seqno 11\n")
    (member.data / f"GRA_2_{saved}_v2.log").touch()
    member.state.progress = (1, position, "pausing")
    inconsistency.mark_if_logged(member.state)
    assert not (member.data / MARK).exists(), "a running server may still win the vote"
    lifecycle_of(member)._record_end(status)
    assert (member.data / MARK).exists() == is_marked
