"""Fits the output of `status` into a terminal's rows, by choosing a longer or shorter form of each block."""

from collections.abc import Sequence
from dataclasses import dataclass

from galera_swarm.workstation.terminal.device import Device
from galera_swarm.workstation.terminal.layout import Part, lay_out
from galera_swarm.workstation.terminal.wrapping import height_of


@dataclass(frozen=True)
class Block:
    """A part of a screen that can be shortened. forms: what may be shown, the most complete first.

    ranks: for each form but the last, when it gets room. The lowest rank of all blocks is served first.
    """

    forms: Sequence[Sequence[Part]]
    ranks: Sequence[int] = ()


def fit(blocks: Sequence[Block], device: Device, rows: int) -> list[str]:
    """Return the blocks' lines. They exceed `rows` only if the shortest forms do."""
    forms = [[lay_out(form, device) for form in block.forms] for block in blocks]
    chosen = [len(block.forms) - 1 for block in blocks]
    candidates = [
        (rank, at, form) for at, block in enumerate(blocks) for form, rank in enumerate(block.ranks)
    ]

    def lines(choice: Sequence[int]) -> list[str]:
        return [line for at, form in enumerate(choice) for line in forms[at][form]]

    for _, at, form in sorted(candidates):
        longer = [*chosen[:at], form, *chosen[at + 1 :]]
        if form < chosen[at] and height_of(lines(longer), device.columns) <= rows:
            chosen = longer
    return lines(chosen)
