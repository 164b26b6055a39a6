"""A fake stack for `up` and `down`."""

import json
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from galera_swarm.cli.operations.deploy.status_check import Verdict
from galera_swarm.cli.operations.lifecycle import down, exclusive, kept_data, up
from galera_swarm.cli.operations.repair.plan import Plan
from galera_swarm.workstation import environment
from galera_swarm.workstation.errors import ToolError


class FakeStack:
    """Records the calls that it receives."""

    def __init__(self, log: list[str], **facts: Any) -> None:
        self.log = log
        self.name = "dev"
        self.local = facts.get("local", True)
        self.in_checkout = facts.get("in_checkout", True)
        self.environment = {"PATH": "/bin:/usr/bin"}
        self.has_existing_servers = facts.get("existing", False)
        self.further = facts.get("further", [])
        self.known = facts.get("known", True)
        self.number = facts.get("number", 3)
        self.changed = facts.get("changed", {})
        self.failing = facts.get("failing")
        self.errors = list(facts.get("errors", ()))
        self.messages = list(facts.get("messages", ()))
        self.kept = facts.get("protected", [])
        self.steps = facts.get("steps", [])
        self.given = facts.get("outputs", {})

    def exists(self) -> bool:
        return bool(self.known)

    def ensure(self) -> None:
        self.log.append("ensure")

    def recover(self) -> None:
        self.log.append("recover")

    def take_back(self) -> None:
        self.log.append("take back")

    def deployment(self) -> dict[str, Any]:
        return {"resources": self.resources()}

    def needs(self) -> list[str]:
        return ["--image=mariadb:10.11", "--os=DEBIAN_12_64"]

    def resources(self) -> list[dict[str, Any]]:
        root = {"urn": "dev", "type": "pulumi:pulumi:Stack", "outputs": self.given}
        protected = [{"urn": urn, "type": "a:b:C", "protect": True} for urn in self.kept]
        return [root, *protected, *self.further] if self.number else []

    def config_options(self) -> list[str]:
        return []

    def left(self, *_: object) -> list[str]:
        self.log.append("look for leftovers")
        return ["db-1: running and billed"] * (self.failing == "leftovers")

    def change(self, verb: str, *_: str, verbose: bool = False, events: Any = None) -> dict[str, int]:
        self.log.append(verb)
        if self.messages:
            events.read(
                json.dumps({"diagnosticEvent": {"severity": "info#err", "message": self.messages.pop(0)}})
            )
        if verb == "destroy" and self.errors:
            raise ToolError(self.errors.pop(0))
        if verb == "destroy" and (volumes_to_delete := self.environment.get(kept_data.DELETE_VOLUMES)):
            self.log.append(f"delete {volumes_to_delete}")
        if verb == self.failing:
            message = f"pulumi {verb} failed"
            raise ToolError(message)
        return dict(self.changed)

    def plan(self) -> dict[str, Any]:
        self.log.append("plan")
        return {"steps": self.steps}

    def ask(self, *words: str) -> str:
        if words[:2] == ("stack", "export"):
            return json.dumps({"deployment": {"resources": self.resources()}})
        self.log.append(" ".join(word for word in words if not word.startswith("-")))
        return ""


@contextmanager
def playing(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, **facts: Any) -> Iterator[list[str]]:
    log: list[str] = []
    stack = FakeStack(log, **facts)

    watch = facts.get("watch", lambda: None)

    def show(*, is_outdated: bool) -> Verdict:
        log.append("status")
        return Verdict(are_synced=stack.failing != "status", missing=facts.get("missing", ()))

    monkeypatch.setattr(up.EngineStack, "open", lambda _name: stack)
    for module in (up.sandbox, down):
        monkeypatch.setattr(module, "sandbox", lambda *words: log.append("sandbox " + " ".join(words)))
    monkeypatch.setattr(up.sandbox, "is_ready", lambda _name: facts.get("ready", False))
    monkeypatch.setattr(up.sandbox, "record_ready", lambda _name: None)
    monkeypatch.setattr(up, "StatusCheck", lambda *_: nullcontext(SimpleNamespace(show=show, watch=watch)))
    monkeypatch.setattr(exclusive, "_listed", lambda _stack: [])
    monkeypatch.setattr(environment, "is_local", lambda _name: stack.local)
    monkeypatch.delenv("STACK", raising=False)
    plans = iter(facts.get("plans", ()))
    monkeypatch.setattr(
        "galera_swarm.cli.operations.repair.drift.plan_repairs", lambda *_: next(plans, Plan())
    )
    monkeypatch.setattr(
        "galera_swarm.cli.operations.repair.drift._SETTLING_SECONDS", facts.get("settling", 0)
    )
    monkeypatch.setattr(down, "left", stack.left)
    monkeypatch.setattr(down.DeployedStack, "config", lambda *_: {"servers": facts.get("servers", {})})
    monkeypatch.setattr(up, "chosen", lambda *_: [])
    monkeypatch.setattr(up, "perform", lambda _steps: log.append("setup"))
    monkeypatch.setattr(down, "has_plain_servers", lambda: facts.get("plain", False))
    monkeypatch.setattr(down, "ROOT", tmp_path)
    monkeypatch.setattr("galera_swarm.cli.commands.main._enter", lambda *_: None)
    monkeypatch.setattr(down, "DIRECTORY", tmp_path)
    monkeypatch.setattr(down, "checkout_backend", lambda: f"file://{tmp_path}/state?metadata=skip")
    monkeypatch.setattr(down, "is_local", lambda stack: stack not in ("prod", "elsewhere"))
    monkeypatch.setattr(down, "stack_config", lambda stack: tmp_path / f"Pulumi.{stack}.yaml")
    (tmp_path / "Pulumi.prod.yaml").touch()
    monkeypatch.setattr(down.shutil, "which", lambda _name, path: "/x/pulumi")
    (tmp_path / ".sandbox").mkdir()
    yield log
