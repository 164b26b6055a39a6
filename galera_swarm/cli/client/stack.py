"""Reads a deployed stack's outputs, configuration and state from Pulumi."""

import json
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, cast

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.client.state_file import stored_outputs
from galera_swarm.workstation.errors import ToolError

_NAMESPACE = "galera-swarm:"


class NotDeployedError(ToolError):
    """A command needs a running stack."""

    def __init__(self, name: str) -> None:
        elsewhere = f"if it was deployed from another workstation: galera-swarm recover-state --stack {name}"
        super().__init__(f"stack {name}: nothing is deployed", f"galera-swarm up --stack {name}; {elsewhere}")


@dataclass(frozen=True)
class DeployedStack:
    """A stack in the backend that `environment` selects. Every method raises ToolError when Pulumi fails."""

    name: str
    environment: Mapping[str, str] = field(default_factory=lambda: os.environ, repr=False)

    def all_outputs(self, *, show_secrets: bool = False) -> dict[str, Any]:
        """Return every output as JSON; empty when the stack does not exist."""
        backend = self.environment.get("PULUMI_BACKEND_URL")
        if not show_secrets and (stored := stored_outputs(backend, self.name)) is not None:
            return stored
        try:
            return dict(self._json("stack", "output", "--json", *["--show-secrets"] * show_secrets))
        except ToolError as exc:
            if "no stack named" in exc.problem:
                return {}
            raise

    def outputs(self, *, show_secrets: bool = False) -> Outputs:
        """Return the outputs, by default without secrets. Raises ToolError when nothing is deployed."""
        found = self.all_outputs(show_secrets=show_secrets)
        if "access" not in found:
            raise NotDeployedError(self.name)
        return cast("Outputs", found)

    def config(self, options: Sequence[str] = ()) -> dict[str, Any]:
        """Return the sections of the configuration by name, decrypted.

        `options` are passed to `pulumi config`.
        """
        entries = self._json("config", "--json", "--show-secrets", *options)
        texts = {key: str(entry.get("value") or "") for key, entry in entries.items()}
        return {
            key.removeprefix(_NAMESPACE): json.loads(text)
            for key, text in texts.items()
            if key.startswith(_NAMESPACE) and text.startswith("{")
        }

    def resources(self, *, show_secrets: bool = False) -> list[dict[str, Any]]:
        """Return the resources of the state, in the form of `pulumi stack export`."""
        exported = self._json("stack", "export", *["--show-secrets"] * show_secrets)
        return list((exported.get("deployment") or {}).get("resources") or [])

    def _json(self, *words: str) -> Any:
        return json.loads(pulumi(self.environment, *words, "--stack", self.name))
