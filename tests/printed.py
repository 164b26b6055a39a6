"""Renders a command's output as it would appear in a pipe."""

from galera_swarm.workstation.terminal.device import PIPE
from galera_swarm.workstation.terminal.layout import Part, lay_out


def piped(*parts: Part) -> list[str]:
    """Return the lines, with one space between columns."""
    return [" ".join(line.split()) for line in lay_out(parts, PIPE)]
