"""The ports that the manual lists."""

import re
from collections.abc import Collection
from pathlib import Path

PAGE = Path(__file__).resolve().parents[1] / "docs" / "reference" / "ports.md"


def documented_ports(heading: str, without: Collection[str] = ()) -> set[int]:
    """Return the ports in one section's table, except in rows whose service has one of the words in
    `without`.
    """
    section = PAGE.read_text().split(f"## {heading}\n")[1].partition("\n## ")[0]
    rows = re.findall(r"(?m)^\| ([\d, ]+) \| ([^|]+)", section)
    kept = [ports for ports, service in rows if not any(word in service for word in without)]
    return {int(port) for ports in kept for port in ports.split(",")}
