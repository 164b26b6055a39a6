"""The stack's own outputs as the last deployment left them."""

import pulumi

from galera_swarm.settings import Settings
from galera_swarm.settings.deployed import STACK, deployed_resources


class LastOutputs(pulumi.StackReference):
    """Reads like a reference to this stack, but is not a resource.

    A real reference is stored with the outputs from before the run, so every refresh would report it as
    changed. The base class stays because `on_plan` callbacks were promised a `StackReference`.
    """

    def __init__(self, settings: Settings) -> None:
        resources = settings.deployed if settings.is_state_read else deployed_resources()
        stack = next((resource for resource in resources if resource["type"] == STACK), {})
        here = f"{pulumi.get_organization()}/{pulumi.get_project()}/{settings.stack}"
        self.name = pulumi.Output.from_input(here)
        self.outputs = pulumi.Output.secret(stack.get("outputs") or {})
        self.secret_output_names = pulumi.Output.from_input(stack.get("secretNames") or [])
