"""The members' scripts of a released commit, unpacked into a directory."""

import io
import subprocess
import tarfile
from pathlib import Path

from tests.e2e.cloud import ROOT
from tests.member_scripts import program_dir


def released(commit: str, into: Path) -> Path:
    command = ["git", "archive", f"{commit}:services/galera"]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        files.extractall(into, filter="data")
    return program_dir(into)
