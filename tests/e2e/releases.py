"""Checkouts of released versions, and the images that their stacks need."""

import io
import subprocess
import tarfile
from pathlib import Path

from tests.e2e.stack import ROOT, Stack

#: 0.7.0. A running stack of an earlier release is updated to this one first.
OLDEST_TO_UPDATE = "10775433"
#: The images of each release's new stacks, as far as the tests switch services on.
IMAGES = {
    "7c108cc": ["mariadb:10.11"],
    "fdc8343": [
        *("mariadb:11.8", "haproxy:3.0", "restic/restic:0.18.0", "restic/rest-server:0.13.0"),
        *("prom/prometheus:v2.53.3", "prom/mysqld-exporter:v0.17.2", "prom/node-exporter:v1.9.0"),
        "prom/alertmanager:v0.28.1",
    ],
}
IMAGES["fbccfe4"] = IMAGES["fdc8343"]
IMAGES["39b5e9bc"] = [
    *("mariadb:11.8", "haproxy:3.2", "restic/restic:0.19.1", "restic/rest-server:0.14.0"),
    *("prom/prometheus:v3.13.2", "prom/mysqld-exporter:v0.19.0", "prom/node-exporter:v1.11.1"),
    *("prom/alertmanager:v0.33.1", "python:3.13-slim"),
]
IMAGES["10775433"] = IMAGES["22ad1f6f"] = IMAGES["d777852c"] = IMAGES["39b5e9bc"]
#: 7c108cc asks for a property that SoftLayer may not have, and the sandbox does not.
ASKED = {
    "resourceTableId]": "provisionTransaction[guestId]]",
    'int(entry["resourceTableId"])': 'int(entry["provisionTransaction"]["guestId"])',
    'entry.get("resourceTableId")': '(entry.get("provisionTransaction") or {}).get("guestId")',
}


def checkout_of(release: str, place: Path) -> Path:
    """Return the release's own files; its Python packages are today's."""
    archive = subprocess.run(["git", "archive", release], cwd=ROOT, capture_output=True, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        files.extractall(place, filter="data")
    if release == "7c108cc":
        lookup = place / "providers" / "softlayer" / "lookup.py"
        text = lookup.read_text()
        for old, new in ASKED.items():
            assert old in text
            text = text.replace(old, new)
        lookup.write_text(text)
    (place / ".venv").symlink_to(ROOT / ".venv")
    return place


def update_to_oldest(stack: Stack, place: Path) -> None:
    """Deploy a stack of a release before 0.7.0 with 0.7.0, as today's program asks."""
    stack.program = checkout_of(OLDEST_TO_UPDATE, place / OLDEST_TO_UPDATE)
    stack.up()
