"""The members' scripts of a released commit and of this checkout, each unpacked into a directory."""

import io
import subprocess
import tarfile
from pathlib import Path

from components.galera.member_files import script_texts, supervisor_texts
from tests.e2e.cloud import ROOT
from tests.member_scripts import program_dir


def released(commit: str, into: Path) -> Path:
    command = ["git", "archive", f"{commit}:services/galera"]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        files.extractall(into, filter="data")
    return program_dir(into)


def shipped(into: Path) -> Path:
    """Return today's scripts as a stack gets them, without comments."""
    for name, text in (script_texts("mariadb") | supervisor_texts()).items():
        (into / name).parent.mkdir(parents=True, exist_ok=True)
        (into / name).write_text(text)
        (into / name).chmod(0o555)
    return into
