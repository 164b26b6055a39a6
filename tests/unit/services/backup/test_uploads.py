"""Which backups of the uploads are restored and kept, their health, and how their files are unpacked."""

import io
import json
import os
import tarfile
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock, Mock

import pytest

from galera_swarm.services.backup.backup_agent import upload_files
from galera_swarm.services.backup.backup_agent.catalogue import Catalogue, Keep, read_catalogue
from galera_swarm.services.backup.backup_agent.config import Config
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.health import of_uploads
from galera_swarm.services.backup.backup_agent.retention import expired
from galera_swarm.services.backup.backup_agent.schedule import Note, Notes, Standing
from galera_swarm.services.backup.backup_agent.upload_files import CutOffError, Unpacked, unpack
from galera_swarm.services.backup.backup_agent.uploads import chosen, is_due, restore, take

DAY = 86400


def listed(history: str) -> Catalogue:
    """Return a backup for each word, which has its volumes and may end in `@DAY`.

    IDs and days count from 1.
    """
    snapshots = []
    for number, word in enumerate(history.split(), 1):
        volumes, _, day = word.partition("@")
        tags = ["uploads", f"number={number}", f"volumes={volumes}", "keep=1.3.0.0"]
        time = datetime.fromtimestamp(int(day or number) * DAY, UTC).isoformat()
        snapshots.append({"id": str(number), "time": time, "tags": tags})
    return read_catalogue(json.dumps([*snapshots, {"id": "the operator's", "tags": ["uploads"]}]), "galera")


@pytest.mark.parametrize(
    ("history", "restored", "gone"),
    [
        ("a a a a", "4", "12"),
        ("a a a b b b", "63", "4"),
        ("a b c", "321", ""),
        ("a a b a+b", "4", "12"),
        ("a a+b a", "32", ""),  # the site has moved back to its first volume
        ("a@900 a@901 a a", "4", ""),
        ("a a a@0", "3", ""),
    ],
)
def test_what_is_restored_and_what_expires(history: str, restored: str, gone: str) -> None:
    found = listed(history)
    assert found == Catalogue(uploads=found.uploads), "the database's backups see nothing of them"
    assert [entry.id for entry in chosen(found.uploads, "-", "-")] == list(restored)
    assert expired(found, Keep(1, 2, 0, 0), now=100 * DAY, since=0, running_from=0) == set(gone)


def test_another_stacks_backups_follow_its_policy() -> None:
    assert expired(listed("a a a a"), Keep(1, 0, 0, 0), now=9 * DAY, since=4 * DAY, running_from=0) == {"1"}


@pytest.mark.parametrize(("wanted", "until"), [("9", "-"), ("-", "5")])
def test_no_other_backup_is_taken_for_a_missing_one(wanted: str, until: str) -> None:
    with pytest.raises(BackupError, match="has no backup of the uploads"):
        chosen(listed("a a").uploads, wanted, until)


@pytest.mark.parametrize(
    ("rows", "state"),
    [
        ({}, "late"),
        ({"uploads": (400, "1 x")}, "late"),
        ({"uploads": (9, "0")}, "none"),
        ({"uploads": (7, "0")}, "late"),
        ({"uploads": (9, "1 x")}, "good"),
        ({"uploads": (7, "1 x")}, "late"),
        ({"uploads": (9, "1 x"), "nouploads": (9, "no reply")}, "failed"),
        ({"uploads": (9, "1 x"), "lostuploads": (9, "0a1b2c3d")}, "failed"),
    ],
)
def test_health(rows: dict[str, tuple[int, str]], state: str) -> None:
    notes = Notes({key: Note("", day * DAY, text) for key, (day, text) in {"born": (1, ""), **rows}.items()})
    assert of_uploads(notes, 9 * DAY, "0 3 * 1 *").state == state


@pytest.mark.parametrize(
    ("day", "subject", "due"), [(9, "x", False), (8, "x", True), (400, "x", True), (9, "new", True)]
)
def test_a_backup_is_due_by_this_clock_whatever_the_rows_date(day: int, subject: str, due: bool) -> None:
    notes = Notes(uploads=Note("", DAY, f"{day * DAY} x"))
    assert is_due(notes, subject, "0 3 * 1 *", 9 * DAY) == due


@pytest.mark.parametrize(
    ("ahead", "notes", "reason"),
    [(3600, Notes(), "the clock of"), (0, Notes(room=Note("", 1 << 40, "3 nearly full")), "nearly full")],
)
def test_a_wrong_clock_or_a_full_repository_fails_the_backup(
    tmp_path: Path, ahead: int, notes: Notes, reason: str
) -> None:
    (tmp_path / "photo.jpg").touch()
    paths: dict[str, Any] = {"spool": tmp_path, "uploads_dir": tmp_path, "secrets_dir": tmp_path}
    agent = Mock(config=Config(member="m", cluster="c", peers="p", member_host="m", **paths))
    agent.repository.owned.return_value, agent.repository.backup_words.return_value = Catalogue(), []
    agent.cluster.standings.return_value = [Standing("galera-1", "", 4, ahead)]
    agent.notebook.read.return_value = notes
    with pytest.raises(BackupError, match=reason) as caught:
        take(agent)
    agent.notebook.write.assert_called_once_with("nouploads", str(caught.value))


def archive(*names: str) -> bytes:
    """Return names that end in a slash are directories."""
    with tarfile.open(fileobj=(stream := io.BytesIO()), mode="w") as tar:
        for name in names:
            entry = tarfile.TarInfo(name)
            entry.uid, entry.gid, entry.mode = os.getuid(), os.getgid(), 0o755
            entry.type, entry.size = (tarfile.DIRTYPE, 0) if name.endswith("/") else (tarfile.REGTYPE, 2048)
            tar.addfile(entry, io.BytesIO(b"x" * entry.size))
    return stream.getvalue()


@pytest.mark.skipif(not hasattr(os, "O_TMPFILE"), reason="the agents run on Linux")
class TestUnpacking:
    @pytest.fixture(autouse=True)
    def _any_disk(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(upload_files, "_RESERVE", 0)

    def test_an_interrupted_run_leaves_no_partial_file(self, tmp_path: Path) -> None:
        whole = archive("d/", "d/a", "d/b")
        with pytest.raises(CutOffError):
            unpack(io.BytesIO(whole[:4000]), tmp_path, ".old")
        assert [path.name for path in (tmp_path / "d").iterdir()] == ["a"]
        assert unpack(io.BytesIO(whole), tmp_path, ".old") == Unpacked(added=1, present=1)

    def test_nothing_is_replaced_or_written_outside(self, tmp_path: Path) -> None:
        (root := tmp_path / "uploads").mkdir()
        (root / "d").symlink_to(tmp_path)
        (root / "link").symlink_to(tmp_path / "target")
        (root / "longer").write_bytes(b"x" * 2049)
        found = unpack(io.BytesIO(archive("d/", "d/a", "link", "longer")), root, ".old")
        assert found == Unpacked(differing=["d", "d/a", "link", "longer"])
        assert [(root / name).stat().st_size for name in ("longer", "longer.old")] == [2049, 2048]
        assert unpack(io.BytesIO(archive("longer")), root, ".old") == Unpacked(differing=["longer"])
        with pytest.raises(BackupError, match="outside the uploads"):
            unpack(io.BytesIO(archive("../a")), root, ".old")
        assert list(tmp_path.iterdir()) == [root]

    def test_the_disk_is_not_filled(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(upload_files, "_RESERVE", 1 << 60)
        with pytest.raises(BackupError, match="free some space"):
            unpack(io.BytesIO(archive("a")), tmp_path, ".old")


def test_a_stream_that_lacks_files_fails_the_restore(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(upload_files, "_RESERVE", 0)
    (tmp_path / "index.php").touch()
    fake_agent = MagicMock(config=Mock(uploads_dir=tmp_path, spool=tmp_path))
    fake_agent.repository.catalogue().uploads = [listed("a").uploads[0]._replace(size=10**9)]
    fake_agent.repository.restic.start.return_value = Mock(stdout=io.BytesIO(archive("a")), returncode=0)
    with pytest.raises(BackupError, match=r"damaged: only [1-9]\d* of 1000000000 bytes"):
        restore(fake_agent, "-", "-")
