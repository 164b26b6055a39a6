"""Pulumi's events of one run, each with its time of arrival, and the spans of work derived from them."""

import json
import subprocess
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

#: The seconds from the start of the run until an event arrived, and the event.
Stamped = tuple[float, Mapping[str, Any]]


@dataclass(frozen=True, kw_only=True)
class Span:
    """One resource being worked on, in seconds since the start of the run."""

    urn: str
    kind: str
    name: str
    operation: str
    started: float
    ended: float

    @property
    def seconds(self) -> float:
        return self.ended - self.started


@dataclass(frozen=True)
class Run:
    """A finished Pulumi command: its exit status, its duration, its events, and what else it printed."""

    status: int
    seconds: float
    events: Sequence[Stamped]
    other_lines: Sequence[str]


def record(command: Sequence[str], directory: Path) -> Run:
    """Run a Pulumi command that prints its events as JSON lines.

    The events' own timestamps are whole seconds, so each gets a new one on arrival.
    """
    begun = time.monotonic()
    events: list[Stamped] = []
    others: list[str] = []
    with subprocess.Popen(
        command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        assert process.stdout is not None
        for line in process.stdout:
            arrived_after = time.monotonic() - begun
            event = _event(line)
            if event is None:
                others.append(line.rstrip())
            else:
                events.append((arrived_after, event))
        status = process.wait()
    return Run(status, time.monotonic() - begun, events, others)


def _event(line: str) -> Mapping[str, Any] | None:
    try:
        event = json.loads(line)
    except json.JSONDecodeError:
        return None
    return event if isinstance(event, dict) and "sequence" in event else None


def spans(events: Iterable[Stamped]) -> list[Span]:
    """Return the spans of the custom resources that a run changed, in the order of their end."""
    started: dict[str, float] = {}
    done: list[Span] = []
    for arrived_after, event in events:
        if "resourcePreEvent" in event:
            started.setdefault(event["resourcePreEvent"]["metadata"]["urn"], arrived_after)
        elif "resOutputsEvent" in event:
            facts = event["resOutputsEvent"]["metadata"]
            urn = facts["urn"]
            begun = started.pop(urn, arrived_after)
            if facts["op"] != "same" and is_custom(facts):
                name = urn.rsplit("::", 1)[-1]
                done.append(
                    Span(
                        urn=urn,
                        kind=facts["type"],
                        name=name,
                        operation=facts["op"],
                        started=begun,
                        ended=arrived_after,
                    )
                )
    return done


def is_custom(facts: Mapping[str, Any]) -> bool:
    """Return whether it is a real resource; components only group others."""
    state = facts.get("new") or facts.get("old") or {}
    return bool(state.get("custom"))


def failures(events: Iterable[Stamped]) -> list[str]:
    """Return the errors that Pulumi reported."""
    diagnostics = [event["diagnosticEvent"] for _, event in events if "diagnosticEvent" in event]
    return [
        str(diagnostic["message"]).strip()
        for diagnostic in diagnostics
        if diagnostic.get("severity") == "error"
    ]


def dependencies(deployment: Mapping[str, Any]) -> dict[str, set[str]]:
    """Return what each resource of an exported state had to wait for: also its provider, and its parent,
    whose own dependencies hold its children back.
    """
    found: dict[str, set[str]] = {}
    for resource in deployment.get("resources") or []:
        needs = set(resource.get("dependencies") or [])
        for urns in (resource.get("propertyDependencies") or {}).values():
            needs.update(urns or [])
        if resource.get("provider"):
            needs.add(str(resource["provider"]).rsplit("::", 1)[0])
        if resource.get("parent"):
            needs.add(resource["parent"])
        found[resource["urn"]] = needs
    return found
