"""Implements `galera-swarm status --watch`, which redraws the status to fit the terminal until Ctrl-C."""

import signal
from datetime import datetime
from time import sleep

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.status.report import Report, collect
from galera_swarm.cli.status.show import rendered
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.terminal.device import Device, device_of
from galera_swarm.workstation.terminal.wrapping import height_of, wrap

WATCH_SECONDS = 3.0
_CLEAR = "\033[2J\033[H"


def watch(stack: DeployedStack) -> int:
    """Refresh the screen until Ctrl-C. Raises ToolError if the first query fails."""
    display = _Display()
    before = signal.signal(signal.SIGWINCH, lambda *_: display.draw() if device_of().can_redraw else None)
    try:
        while True:
            try:
                display.report, at, display.stale = collect(stack), datetime.now(), ""
            except ToolError as exc:
                if not display.report:
                    raise
                display.stale = f"Last updated at {at:%H:%M:%S}; refreshing has failed since: {exc.problem}\n"
            display.draw()
            sleep(WATCH_SECONDS)
    except KeyboardInterrupt:
        return 0
    finally:
        signal.signal(signal.SIGWINCH, before)


class _Display:
    """A query can take many seconds, so a resize draws the last report from the signal's handler."""

    def __init__(self) -> None:
        self.report: Report | None = None
        self.stale = ""
        self._is_drawing = False

    def draw(self) -> None:
        if not self.report or self._is_drawing:
            return
        self._is_drawing, drawn = True, None
        while (device := device_of()) != drawn:  # it may be resized meanwhile
            footer = f"{self.stale}{datetime.now():%H:%M:%S}, until Ctrl-C"
            text = frame(self.report, footer, device, is_stale=bool(self.stale))
            print(_CLEAR * device.can_redraw + text, flush=True)
            drawn = device
        self._is_drawing = False


def frame(report: Report, footer: str, device: Device, *, is_stale: bool) -> str:
    """Return one screen, which leaves a row for the cursor.

    If even the verdict is too long, its end is lost.
    """
    if not device.is_terminal:
        return f"{rendered(report, device)}\n{footer}"
    last = wrap(footer, device.columns)[:2]
    rows = device.rows - 1 - height_of(last, device.columns)
    lines = rendered(report, device, rows=max(rows, 1), is_stale=is_stale).splitlines()
    while lines and height_of(lines, device.columns) > rows:
        lines.pop()
    return "\n".join([*lines, *last])
