"""A load balancer's health check of a member."""

import subprocess
import time

from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import SERVICE


def answer(shell: Shell, path: str, **notes: str) -> str:
    """Return the health check's response, given a fresh cached SQL result."""
    for name, text in ({"phase": "joining", "status": "synced yes u", "was_primary": "yes"} | notes).items():
        (shell.run_dir / name).write_text(f"{text}\n")
    serves = notes.get("serves", "yes Synced")
    (shell.run_dir / "serves").write_text(f"{time.time_ns() // 1000} {serves}\n")
    (shell.run_dir / "asked").mkdir(exist_ok=True)
    done = subprocess.run(
        ["bash", str(SERVICE / "lb-health")],
        input=f"GET {path} HTTP/1.1\r\nHost: x\r\n\r\n",
        capture_output=True,
        text=True,
        env=shell.environment() | {"SOCAT_PEERADDR": "172.16.100.20"},
        timeout=10,
        check=False,
    )
    return done.stdout.split(" ")[1] + " " + done.stdout.splitlines()[-1]


# Version 1 UUIDs like Galera's: the third is the oldest, although its first characters sort highest.
FIRST = "fffffff0-e5b0-11f1-8e0a-3f2f5b1c7d10/m3/172.16.100.9:3306"
SECOND = "0000000a-e5b1-11f1-8e0a-3f2f5b1c7d11/m1/172.16.100.4:3306"
