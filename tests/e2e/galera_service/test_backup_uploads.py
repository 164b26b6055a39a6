"""The backups of WordPress's uploads, with real restic beside one member. The tests run in order."""

import os
import shutil
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest

from galera_swarm.cli.operations.backup.copy import Copier, find_restic
from galera_swarm.cli.operations.backup.copy_source import Source
from galera_swarm.cli.status.backup import Health, read_health
from galera_swarm.services.backup.backup_agent.catalogue import Keep
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import PASSWORD, TOOL_IMAGE, Agents
from tests.e2e.galera_service.members import Members, docker

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

#: The number under which `Agents` reaches the agent of the uploads.
UPLOADS, WEB_USER = 7, 33
KEEP = Keep(1, 1, 0, 0)
FILES = {"2027/01/Grüße [1].jpg": os.urandom(3 << 20), "2027/01/empty": b"", "style.css": b"old"}


@dataclass
class Site:
    """An uploads directory with its agent."""

    agents: Agents
    root: Path

    def write(self, files: dict[str, bytes]) -> None:
        for name, content in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_bytes(content)
        for path in (self.root, *self.root.rglob("*")):
            os.chown(path, WEB_USER, WEB_USER)

    def start_with(self, files: dict[str, bytes], *options: str) -> None:
        """Starts the agent on a new volume."""
        self.agents.remove(UPLOADS)
        shutil.rmtree(self.root, ignore_errors=True)
        self.root.mkdir()
        self.write(files)
        self.agents.started.add(UPLOADS)
        docker(
            *("run", f"--name={self.agents.name(UPLOADS)}", "--hostname=backup-uploads", *options),
            f"--volume={self.root}:/uploads",
            *self.agents.beside(1, ["GALERA_MEMBER=backup-uploads", f"BACKUP_KEEP={KEEP}"]),
            "uploads",
        )
        self.agents.until("an answer", lambda: self.agents.answers(UPLOADS), 60)

    def health(self) -> Health:
        lines = read_health(self.agents.do(1, "ask", "health") + "\t")
        return next(report for report in lines if report.what == "uploads")

    def becomes(self, state: str) -> None:
        self.agents.until(f"the state {state}", lambda: self.health().state == state, 180)

    def backups(self) -> list[str]:
        return [line.split()[0] for line in self.agents.do(1, "ask", "uploads").splitlines()]


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Yield a site that is added to a database which already has backups."""
    scratch = tmp_path_factory.mktemp("uploads")
    build_image(image := Database().effective_image)
    members = Members(scratch, image=image)
    members.settings = [f"{name}={value}" for name, value in Database().environment().items()]
    (scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    with closing(members), closing(Agents(members)) as agents:
        members.bootstrap(1)
        agents.start(1, more=["BACKUP_UPLOADS=yes", f"BACKUP_KEEP={KEEP}"])
        agents.await_first_test()
        yield Site(agents, scratch / "uploads")
        print(docker("logs", agents.name(UPLOADS), check=False))


def test_an_unreadable_file_fails_the_backup_until_it_can_be_read(site: Site, tmp_path: Path) -> None:
    limited = tmp_path / "restic"  # run by a root to whom file permissions apply
    limited.write_text('#!/bin/sh\nexec setpriv --bounding-set=-dac_override /opt/restic/restic "$@"\n')
    limited.chmod(0o755)
    site.start_with(FILES, f"--volume={limited}:/restic:ro", "--env=BACKUP_RESTIC=/restic")
    site.becomes("good")
    before = site.backups()
    (site.root / "style.css").chmod(0)
    assert site.agents.run(UPLOADS, "save_uploads")[0] == "1"
    found = site.health()
    assert (found.state, "could not be read" in found.trouble) == ("failed", True), found
    (site.root / "style.css").chmod(0o644)
    site.becomes("good")
    assert len(site.backups()) == len(before) + 1, "the incomplete snapshots are gone"


def test_a_new_volume_neither_expires_nor_hides_the_lost_files(site: Site) -> None:
    agents, before = site.agents, site.backups()
    site.start_with({})
    site.becomes("failed")
    site.write({"style.css": b"new", "later.jpg": b"later"})
    agents.succeeds(UPLOADS, "save_uploads")
    assert "restore --uploads" in site.health().trouble
    expected = [*before, site.backups()[-1]]
    assert site.backups() != expected
    agents.succeeds(1, "take")
    agents.until("the cleanup", lambda: site.backups() == expected, 180)

    output = agents.succeeds(UPLOADS, "restore_uploads", "-", "-")
    assert "LEFT OUT: 1 files differ from the backup and were kept: 'style.css'" in output
    for name, content in (FILES | {"style.css": b"new", "later.jpg": b"later"}).items():
        path = site.root / name
        assert path.read_bytes() == content
        assert path.stat().st_uid == path.parent.stat().st_uid == WEB_USER
    assert (site.root / f"style.from-{before[-1]}.css").read_bytes() == b"old"
    assert site.health().state == "good"


def test_a_deleted_file_comes_back_from_an_earlier_moment(site: Site) -> None:
    moment = int(time.time())
    site.agents.until("the next second", lambda: time.time() > moment + 1, 10)
    (site.root / "later.jpg").unlink()
    site.agents.succeeds(UPLOADS, "save_uploads")
    assert " 0 files were added" in site.agents.succeeds(UPLOADS, "restore_uploads", "-", "-")
    site.agents.succeeds(UPLOADS, "restore_uploads", "-", str(moment))
    assert (site.root / "later.jpg").read_bytes() == b"later"


def test_the_database_is_still_restorable(site: Site) -> None:
    site.agents.succeeds(1, "prove", "-")
    assert {backup.id for backup in site.agents.backups(1)}.isdisjoint(site.backups())


def test_the_second_copy_restores_the_uploads_unless_it_is_damaged(
    site: Site, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    agents, copy = site.agents, tmp_path / "copy"
    monkeypatch.setenv("RESTIC_PASSWORD", "of-the-copy")
    source = Source(repository=str(agents.members.scratch / "store"))
    copier = Copier(find_restic(TOOL_IMAGE, tmp_path), source, PASSWORD, str(copy), tmp_path)
    copier.copy("t", KEEP)
    assert copier.refused == []
    agents.secret("source_repository", "/copy")
    agents.secret("source_password", "of-the-copy")
    site.start_with({}, f"--volume={copy}:/copy:ro")
    name, content = next(iter(FILES.items()))
    packs = {path: path.read_bytes() for path in copy.glob("data/*/*") if path.stat().st_size > 1 << 20}
    for path, data in packs.items():
        path.write_bytes(bytes(byte ^ (index % 500_000 == 499_999) for index, byte in enumerate(data)))
    status, output = agents.run(UPLOADS, "restore_uploads", "--source", "-", "-")
    assert (status, (site.root / name).exists()) == ("1", False), output
    for path, data in packs.items():
        path.write_bytes(data)
    agents.succeeds(UPLOADS, "restore_uploads", "--source", "-", "-")
    assert (site.root / name).read_bytes() == content
