"""Runs a Pulumi command for `EngineStack`, shows its progress, and words the error if it fails.

Each phase, such as "deploying: swarm", gets a line. On a terminal, a live line below them is redrawn with the
current activity.
"""

import re
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from galera_swarm.cli.operations.deploy.events import RunEvents
from galera_swarm.cli.operations.deploy.processes import supervise
from galera_swarm.workstation.checkout import LOGS
from galera_swarm.workstation.progress import live_line
from galera_swarm.workstation.terminal.device import device_of

_TERMINAL_SECONDS = 0.25
#: In a log, a line after this much silence shows that the run is alive, and what it waits for.
_LOG_SECONDS = 30.0
_CLEAR = "\r\033[K"
_EXISTS_IN_DOCKER = re.compile(r"\b(service|secret|config|network)(?: with name)? ([\w.-]+) already exists")
_STATE_LACKS_OBJECT = """

Docker has an object that the state lacks. If you have edited the state, import an export from before the
edit, and overwrite the state's copy with it:
  GALERA_SWARM_NEW_STATE={stack} galera-swarm up --stack {stack}
Otherwise remove the object, and run this again. A removed service is down until then; its volumes stay.
  galera-swarm docker --stack {stack} {kind} rm {name}"""
_NO_CAUSE = (
    "Pulumi was stopped before it reported a cause, and wrote nothing to stderr. If nobody interrupted it,"
    " `dmesg` shows whether this machine ran out of memory."
)


def run_with_progress(command: list[str], environment: Mapping[str, str], events: RunEvents) -> int:
    """Run a Pulumi command and show its phases; returns its exit status."""
    display = Display(events)
    with display.ticking():
        return supervise([*command, "--json"], environment, display.read, stderr=subprocess.STDOUT)


def run_verbosely(command: list[str], environment: Mapping[str, str], events: RunEvents) -> int:
    """Run a Pulumi command with Pulumi's own display, and read its events afterwards."""
    with tempfile.TemporaryDirectory() as directory:
        log = Path(directory) / "events"
        log.touch()
        # The variable makes Pulumi accept --event-log.
        status = supervise([*command, "--event-log", str(log)], {**environment, "PULUMI_DEBUG_COMMANDS": "1"})
        for line in log.read_text("utf-8").splitlines():
            events.read(line)
    return status


def failure(verb: str, stack: str, events: RunEvents) -> str:
    """Return the message for a failed run. The causes come last, and each of them names its own fix."""
    LOGS.mkdir(parents=True, exist_ok=True)
    log = LOGS / f"{verb}-{stack.replace('/', '-')}.log"
    log.touch(mode=0o600)
    log.write_text("".join(f"{line}\n" for line in events.log), "utf-8")
    kept = "; finished steps are kept, and the next run continues from them" * bool(events.finished)
    causes = "\n".join(events.causes()) or _NO_CAUSE
    if existing := _EXISTS_IN_DOCKER.search(causes):
        causes += _STATE_LACKS_OBJECT.format(stack=stack, kind=existing[1], name=existing[2])
    return f"pulumi {verb} failed{kept} (all messages: {log})\n\n{causes}"


class Display:
    """Prints the message that `events` derives from each line of Pulumi's output. Thread-safe."""

    def __init__(self, events: RunEvents) -> None:
        self._events = events
        self._is_terminal = device_of().can_redraw
        self._begun = self._printed = time.monotonic()
        self._lock = threading.Lock()

    def read(self, line: str) -> None:
        """Process one line of Pulumi's output."""
        with self._lock:
            if text := self._events.read(line):
                self._print(text)

    def tick(self) -> None:
        """Update the live line, or end a long silence in a log."""
        with self._lock:
            if self._is_terminal:
                _write(_CLEAR + live_line(f"{self._clock()} {self._state()}"))
            elif time.monotonic() - self._printed >= _LOG_SECONDS:
                self._print(self._state())

    @contextmanager
    def ticking(self) -> Iterator[None]:
        """Call `tick` regularly until the block ends."""
        ended = threading.Event()

        def run() -> None:
            while not ended.wait(_TERMINAL_SECONDS):
                self.tick()

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
            _write(_CLEAR * self._is_terminal)

    def _state(self) -> str:
        events = self._events
        names = list(events.running.values())
        more = f" and {len(names) - 3} more (see --verbose)" if len(names) > 3 else ""
        doing = events.activity or (f"waiting for {', '.join(names[:3])}{more}" if names else "checking")
        return f"{events.finished} resources done; {doing}" if events.finished else doing

    def _print(self, text: str) -> None:
        self._printed = time.monotonic()
        _write(f"{_CLEAR * self._is_terminal}{self._clock()} {text}\n")

    def _clock(self) -> str:
        minutes, seconds = divmod(int(time.monotonic() - self._begun), 60)
        return f"  [{minutes}:{seconds:02d}]"


def _write(text: str) -> None:
    try:
        print(text, end="", flush=True)
    except OSError:
        # A closed pipe or terminal must not stop the reading of Pulumi's output, which would block Pulumi.
        return
