"""Keeps plain `pulumi` from running an outdated copy of a thin project's pinned version.

A thin project contains a wheel of galera-swarm instead of its source; `setup` installs it into `.venv`.
"""

from pathlib import Path

import pulumi

#: In a pinned copy of the program, this file names the wheel that it came from.
_MARKER = Path(__file__).parents[1] / "project" / ".pin"


def refuse_outdated(root: Path) -> None:
    """Raise `pulumi.RunError` if the project no longer has that wheel, as after a `git pull`."""
    wheels = root / ".galera-swarm"
    if _MARKER.exists() and wheels.is_dir() and not (wheels / _MARKER.read_text()).exists():
        message = f"the project no longer pins {_MARKER.read_text()}: run `galera-swarm setup`"
        raise pulumi.RunError(message)
