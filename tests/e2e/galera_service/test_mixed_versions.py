"""Members with released scripts and with today's in one cluster, as during a rolling restart."""

import io
import subprocess
import tarfile
from pathlib import Path

import pytest

from client.members import QUERY, Answer, parse_answer
from components.galera.member_files import script_texts
from tests.e2e.cloud import ROOT
from tests.e2e.galera_service.members import Ledger, Members, docker, eventually
from tests.member_scripts import program_dir

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


def released(commit: str, into: Path) -> Path:
    command = ["git", "archive", f"{commit}:services/galera"]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        files.extractall(into, filter="data")
    return program_dir(into)


def shipped(into: Path) -> Path:
    """Today's scripts as a stack gets them, without comments."""
    for name, text in script_texts("mariadb").items():
        (into / name).parent.mkdir(parents=True, exist_ok=True)
        (into / name).write_text(text)
        (into / name).chmod(0o555)
    return into


def queried(members: Members, n: int) -> Answer:
    """As `status` asks a member."""
    return parse_answer(docker("exec", "-i", members.name(n), "bash", "-s", stdin=QUERY.read_text()))


@pytest.mark.parametrize("commit", ["fdc8343", pytest.param("7c108cc", marks=pytest.mark.long)])
def test_old_and_new_members_serve_each_other_and_elect_together(
    members: Members, tmp_path: Path, commit: str
) -> None:
    old, new = released(commit, tmp_path / "old"), shipped(tmp_path / "new")
    members.scripts = {1: old, 2: new, 3: old}
    members.bootstrap(1, 2, 3)
    with Ledger(members, (1, 2)) as ledger:
        eventually("rows", lambda: len(ledger.acknowledged) > 20)
        members.kill(1, 2, 3)
    members.start(1, 2)
    for n in (1, 2):
        members.parked(n, "galera-3")
    assert (queried(members, 1).state, queried(members, 1).report("reason")) == ("parked", None)
    reason = queried(members, 2).report("reason")
    assert reason is not None
    assert reason.code == "member-unreachable"
    members.scripts[3] = new
    members.start(3)
    members.restart_on_failure(1, 2, 3)
    members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)
    eventually("no reason left", lambda: queried(members, 2).report("reason") is None)
