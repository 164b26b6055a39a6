"""Turns the JSON events of a Pulumi run into phases, counts and the causes of a failure.

display.py feeds `RunEvents` the lines of `pulumi VERB --json`, and prints what it returns. A phase is the
part of the stack that is being changed. This module does no I/O.
"""

import json
import re
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

#: A part of a resource's type and parent types, and the phase that it belongs to. The first match counts.
PHASES = (
    ("softlayer:", "servers"),
    ("existing:", "servers"),
    ("galera-swarm:host:", "Docker, firewall and disks"),
    ("galera-swarm:swarm:Swarm$", "swarm"),
    ("galera-swarm:galera:SqlObjects", "databases and users"),
    ("galera-swarm:galera:", "Galera cluster"),
    ("galera-swarm:load-balancer:", "load balancers"),
    ("galera-swarm:backup:", "backups"),
    ("galera-swarm:monitoring:", "monitoring"),
    ("galera-swarm:etcd:", "etcd"),
    ("galera-swarm:consul:", "Consul"),
    ("galera-swarm:wordpress:", "WordPress"),
    ("galera-swarm:aerospike:", "Aerospike"),
)
_UNCHANGED = frozenset({"same", "read", "refresh", "discard", "read-discard"})
#: Errors that only repeat that there was an error.
_ECHO = re.compile(r"(update|preview|destroy|refresh) failed|an unhandled error occurred: program exited.*")
#: The prefixes that Pulumi, gRPC and Python put before an error's own text.
_WRAPPING = re.compile(
    r"^(error: |Exception calling application: |\d+ errors? occurred:\s*\* "
    r"|Traceback (?s:.*)\nproviders\.[\w.]+: (?!(?s:.*)\nTraceback )"  # a bug keeps its class
    r"|\S+ resource '.*?' has a problem: )+"
)
#: A dynamic provider's warning that a refresh could not read a resource. Several warnings may share a line.
_UNREAD = re.compile(
    r"warning: (.+? could not be read), so its recorded state is kept(: .*?)(?=warning: |$)", re.M
)
#: The frames of a traceback, with the place of the last one. The log keeps them all.
_FRAMES = re.compile(
    r'Traceback \(most recent call last\):\n(?: .*\n)*  File "(.*)", line (\d+).*\n(?: .*\n)*'
)
_COLOR = re.compile(r"<\{%.*?%\}>|\x1b\[[0-9;]*m")


@dataclass
class RunEvents:
    """What a run has reported so far.

    running: the resources that are being changed, by URN. activity: the newest progress message.
    log: every diagnostic, and what Pulumi printed outside its events. changes: resources by operation.
    on_change: called whenever the change of a resource begins.
    """

    on_change: Callable[[], None] = lambda: None
    running: dict[str, str] = field(default_factory=dict)
    finished: int = 0
    activity: str = ""
    log: list[str] = field(default_factory=list)
    changes: Counter[str] = field(default_factory=Counter)
    _errors: dict[str, list[str]] = field(default_factory=dict)  # resource names by error text
    _other: list[str] = field(default_factory=list)  # stderr, and output that is not an event
    _announced: set[str] = field(default_factory=set)

    def read(self, line: str) -> str | None:
        """Process one line of Pulumi's output. Return a line for the user, if it should be shown."""
        try:
            event = json.loads(line)
        except json.JSONDecodeError:
            event = None
        if not isinstance(event, dict):
            if text := _COLOR.sub("", line).rstrip():
                self._other.append(text)
                self.log.append(text)
            return None
        if "diagnosticEvent" in event:
            return self._once(self._diagnostic(event["diagnosticEvent"]))
        if "resourcePreEvent" in event:
            return self._once(self._started(event["resourcePreEvent"]["metadata"]))
        if "resOutputsEvent" in event:
            return self._ended(event["resOutputsEvent"]["metadata"])
        if "resOpFailedEvent" in event:
            self.running.pop(event["resOpFailedEvent"]["metadata"]["urn"], None)
        if "summaryEvent" in event:
            counts = event["summaryEvent"].get("resourceChanges") or {}
            self.changes = Counter({op: n for op, n in counts.items() if op not in _UNCHANGED and n})
        return None

    def unread(self) -> list[str]:
        """Return the resources that a refresh could not read, each with the reason."""
        return sorted({"".join(found) for line in self.log for found in _UNREAD.findall(line)})

    def causes(self) -> list[str]:
        """Return why the run failed: each distinct error with the resources that reported it."""
        found = [
            f"{', '.join(names)}: {text}" if names and not text.startswith(tuple(names)) else text
            for text, names in self._errors.items()
        ]
        if not found and self._other:
            lines = _without_frames(_WRAPPING.sub("", "\n".join(self._other[-200:]))).splitlines()
            return ["\n".join(lines[-20:])]
        return [_without_frames(text) for text in found]

    def _once(self, text: str | None) -> str | None:
        """Return the text unless it was returned before."""
        if text is None or text in self._announced:
            return None
        self._announced.add(text)
        return text

    def _diagnostic(self, event: Mapping[str, Any]) -> str | None:
        message = _COLOR.sub("", str(event.get("message") or "")).rstrip()
        text, severity = message.strip(), event.get("severity")
        name = _name(event.get("urn") or "")
        if not text or severity == "debug":
            return None
        self.log.append(f"{severity}: {name + ': ' if name else ''}{text}")
        if severity == "warning":
            return f"warning: {text}"
        if severity != "error":
            self.activity = text.splitlines()[-1]
            self._other += [message] * (severity == "info#err")  # the stderr of the program or a plugin
        elif not _ECHO.fullmatch(cause := _WRAPPING.sub("", text)):
            names = self._errors.setdefault(cause, [])
            names += [name] if name and name not in names else []
        return None

    def _started(self, step: Mapping[str, Any]) -> str | None:
        if step["op"] in _UNCHANGED or not (step.get("new") or step.get("old") or {}).get("custom"):
            return None
        self.on_change()
        self.running[step["urn"]] = _name(step["urn"])
        self.log.append(f"{step['op']}: {step['urn']}")
        types = step["urn"].split("::")[2]
        phase = next((title for part, title in PHASES if part in types), None)
        return phase and f"{'removing' if step['op'] == 'delete' else 'deploying'}: {phase}"

    def _ended(self, step: Mapping[str, Any]) -> str | None:
        name = self.running.pop(step["urn"], None)
        if name is None:
            return None
        self.finished += 1
        self.activity = ""
        is_synced = step["type"].endswith("galera:SyncedMember") and step["op"] in ("create", "update")
        return f"{name.removesuffix('-synced')} is Synced" if is_synced else None


def _without_frames(text: str) -> str:
    return _FRAMES.sub(r"\1:\2: ", text)


def _name(urn: str) -> str:
    """Return the name of a resource; empty for the stack itself."""
    parts = urn.split("::", 3)
    return parts[3] if len(parts) == 4 and parts[2] != "pulumi:pulumi:Stack" else ""
