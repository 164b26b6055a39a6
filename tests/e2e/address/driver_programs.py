"""The programs in `drivers/`, which connect with real database drivers, and what they need to run."""

import shutil
import subprocess
from pathlib import Path

import pytest

DRIVERS = Path(__file__).with_name("drivers")
CONNECTOR_J = "org.mariadb.jdbc:mariadb-java-client:3.5.6"


def needs(*programs: str) -> None:
    if missing := [name for name in programs if not shutil.which(name)]:
        pytest.skip(f"{' and '.join(missing)} is not installed")


def connector_j(room: Path) -> str:
    needs("mvn", "java")
    if not list(room.glob("*.jar")):
        fetch = [
            "mvn",
            "-q",
            "-B",
            "dependency:copy",
            f"-Dartifact={CONNECTOR_J}",
            f"-DoutputDirectory={room}",
        ]
        subprocess.run(fetch, cwd=room, timeout=600, check=True)
    return str(next(room.glob("*.jar")))
