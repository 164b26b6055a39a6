"""An engine for the real program: records what is registered, and plans as the real one does.

Dynamic resources are checked and compared by their own providers, taken from where the program pickles
them; everything else by its inputs. A secret stays visible as a `Secret`, an unknown value as `UNKNOWN`.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import pulumi
from google.protobuf import empty_pb2
from pulumi.dynamic import ResourceProvider
from pulumi.runtime import mocks
from pulumi.runtime.proto import resource_pb2
from pulumi.runtime.rpc import UNKNOWN

from components.docker_restarts import DockerRestart
from tests.unit.components import fake_plan
from tests.unit.components.fake_plan import Operation, RefusedError
from tests.unit.components.fake_run import ORGANIZATION, PROJECT, run_inside
from tests.unit.components.fake_wire import Request, Secret, decoded, encoded, marked, opened, request_of
from tests.unit.components.fake_world import World


@dataclass(kw_only=True)
class Registration(Request):
    """A resource, and what the engine made of it.

    checked: the inputs, plain, after the provider's `check`.
    dependencies: URNs that had to be there before it, its parent and its provider among them.
    """

    urn: str
    checked: dict[str, Any]
    outputs: dict[str, Any]
    id: str
    operation: Operation
    provider_instance: ResourceProvider | None = field(repr=False, compare=False)

    @property
    def plain(self) -> dict[str, Any]:
        """Return the inputs with the secrets' values in their places, and without the pickled provider."""
        value = opened(self.inputs)
        return {key: item for key, item in value.items() if key != "__provider"}


class FakeEngine(mocks.MockMonitor):
    """One run of the program, as a first deployment or after another run.

    targets: types of resources to which the run is restricted; of others, those that are there stay as they
    are, unasked.
    differing: types of resources in which their plugin sees a difference that no input has.
    """

    def __init__(
        self,
        world: World,
        previous: FakeEngine | None,
        *,
        preview: bool,
        stack: str,
        targets: frozenset[str] | None = None,
        differing: frozenset[str] = frozenset(),
    ) -> None:
        super().__init__(_NoMocks())
        self.targets, self.differing = targets, differing
        self.hooks: dict[str, pulumi.ResourceHook] = {}
        self.world, self.previous, self.preview, self.stack = world, previous, preview, stack
        self.registered: dict[str, Registration] = {}
        self.shown: dict[str, dict[str, Any]] = {}
        """What components, and the stack itself, give out."""
        self.awaited: dict[str, tuple[DockerRestart, set[str]]] = {}
        """By server: its checked restart of Docker, and the names of the resources that were done by then."""
        self._before: dict[str, frozenset[str]] = {}
        self._found: set[str] = set()

    def __getitem__(self, key: tuple[str, str]) -> Registration:
        """Return the one resource of that type and name."""
        found = [resource for resource in self.registered.values() if (resource.type, resource.name) == key]
        assert len(found) == 1, f"{len(found)} resources {key}"
        return found[0]

    def of_type(self, *types: str) -> list[Registration]:
        """Return all resources of these types, by name."""
        found = [resource for resource in self.registered.values() if resource.type in types]
        return sorted(found, key=lambda resource: resource.name)

    @property
    def outputs(self) -> dict[str, Any]:
        """Return the stack's outputs."""
        return self.shown[""]

    @property
    def operations(self) -> dict[str, str]:
        """Return what is done to each resource behind which a provider stands, by `<type> <name>`."""
        done = {
            f"{resource.type} {resource.name}": str(resource.operation)
            for resource in self.registered.values()
            if resource.custom
        }
        if self.previous is not None:
            before = self.previous.registered.items()
            gone = [resource for urn, resource in before if urn not in self._found and resource.custom]
            done |= {f"{resource.type} {resource.name}": "delete" for resource in gone}
        return done

    def before(self, resource: Registration) -> frozenset[str]:
        """Return the URNs of everything that has to be finished before this resource is touched."""
        if resource.urn not in self._before:
            ahead = [self.registered[urn] for urn in resource.dependencies if urn in self.registered]
            self._before[resource.urn] = resource.dependencies.union(*(self.before(other) for other in ahead))
        return self._before[resource.urn]

    def await_others(self, restart: DockerRestart) -> None:
        self.awaited[restart.server] = (restart, {resource.name for resource in self.registered.values()})

    def register(self, request: Request) -> Any:
        """Declare: check, plan, and answer with the URN, the ID and the outputs."""
        urn = self._urn(request.parent, request.type, request.name)
        if request.type == "pulumi:pulumi:Stack":
            return SimpleNamespace(urn=urn, id="", outputs={})
        made = self._planned(urn, request)
        if urn in self.registered:
            message = f"{urn} is declared twice"
            raise RefusedError(message)
        self.registered[urn] = made
        return made

    def state(self, stack_name: str) -> dict[str, Any]:
        """Answer the program's query for its own state with what the last run left there."""
        assert stack_name == f"{ORGANIZATION}/{PROJECT}/{self.stack}"
        known = self.previous.registered if self.previous else {}
        shown = self.previous.shown if self.previous else {}
        state = {
            urn: {"type": resource.type, "outputs": shown.get(urn, resource.outputs)}
            for urn, resource in known.items()
        }
        if self.previous:
            root = "pulumi:pulumi:Stack"
            state[self._urn("", root, self.stack)] = {"type": root, "outputs": self.previous.outputs}
        return state

    def show(self, urn: str, outputs: dict[str, Any]) -> None:
        """Note what a component gives out."""
        self.shown["" if urn.split("::")[2] == "pulumi:pulumi:Stack" else urn] = outputs

    def RegisterResource(self, request: Any) -> Any:  # noqa: N802 -- the engine's protocol
        made = self.register(request_of(request))
        return resource_pb2.RegisterResourceResponse(urn=made.urn, id=made.id, object=encoded(made.outputs))

    def Invoke(self, request: Any) -> Any:  # noqa: N802
        assert request.tok == "pulumi:pulumi:readStackResourceOutputs", request.tok
        answer = resource_pb2.ResourceInvokeResponse()
        getattr(answer, "return").CopyFrom(encoded({"outputs": self.state(request.args["stackName"])}))
        return answer

    def RegisterResourceOutputs(self, request: Any) -> Any:  # noqa: N802
        self.show(request.urn, decoded(request.outputs))
        return empty_pb2.Empty()

    def _urn(self, parent: str, type_: str, name: str) -> str:
        chain = parent.split("::")[2] if parent else ""
        within = "" if chain in ("", "pulumi:pulumi:Stack") else f"{chain}$"
        return f"urn:pulumi:{self.stack}::{PROJECT}::{within}{type_}::{name}"

    def _prior(self, urn: str, request: Request) -> Registration | None:
        """Return what the last run left of it, under its URN or one that it had before."""
        former = [
            self._urn(parent or request.parent, request.type, name or request.name)
            for parent, name in request.aliases
        ]
        known = self.previous.registered if self.previous else {}
        found = next((candidate for candidate in (urn, *former) if candidate in known), None)
        if found is None:
            return None
        self._found.add(found)
        return known[found]

    def _planned(self, urn: str, request: Request) -> Registration:
        inputs = request.inputs
        prior = self._prior(urn, request)
        provider = fake_plan.provider(inputs)
        operation: Operation = "same"
        if prior and self.targets is not None and request.type not in self.targets:
            checked = prior.checked
        else:
            checked = fake_plan.checked(provider, prior, opened(inputs), urn)
            operation = fake_plan.operation(provider, prior, checked, request.type, request.ignore_changes)
            if operation == "same" and request.type in self.differing:
                operation = "update"
        if operation == "update":
            assert prior
            hook_args = pulumi.ResourceHookArgs(
                urn, prior.id, request.name, request.type, new_inputs=checked, old_inputs=prior.checked
            )
            for hook in request.before_update:
                self.hooks[hook](hook_args)
        if prior and operation == "same":
            outputs, id_ = prior.outputs, prior.id
        else:
            outputs, id_ = self._outcome(request, checked, prior, operation)
            outputs = marked(outputs, dict.fromkeys(request.secret_outputs, Secret(None)) | inputs)
        edges = (request.dependencies | {request.parent, request.provider}) - {""}
        return Registration(
            **vars(request) | {"dependencies": edges},
            urn=urn,
            checked=checked,
            outputs=outputs,
            id=id_,
            operation=operation,
            provider_instance=provider,
        )

    def _outcome(
        self, request: Request, checked: Mapping[str, Any], prior: Registration | None, operation: Operation
    ) -> tuple[dict[str, Any], str]:
        """Return a resource's outputs and ID.

        In a preview, the results of a pending operation are unknown.
        """
        if not request.custom:
            return {}, ""
        id_, invented = self.world.made(request.type, request.name, checked)
        if not self.preview:
            # Replaced is another one: also where this world would call it by the same id.
            is_reused = operation == "replace" and not request.type.endswith(":ExistingServer")
            return {**checked, **invented}, f"{id_}-again" if is_reused else id_
        if operation == "update" and prior is not None:
            return dict(checked), prior.id
        is_provider = request.type.startswith("pulumi:providers:")
        return dict(checked), UNKNOWN if is_provider else ""


def run(
    program: Callable[[], None],
    *,
    world: World | None = None,
    previous: FakeEngine | None = None,
    preview: bool = False,
    stack: str = "dev",
    targets: frozenset[str] | None = None,
    differing: frozenset[str] = frozenset(),
) -> FakeEngine:
    """Run a program to its end, after `previous` if that is given.

    Raises whatever the program raises, and RefusedError.
    """
    engine = FakeEngine(
        world or World(), previous, preview=preview, stack=stack, targets=targets, differing=differing
    )
    run_inside(program, engine, stack, preview=preview)
    return engine


class _NoMocks(mocks.Mocks):
    """This program calls no functions of providers."""

    def call(self, args: mocks.MockCallArgs) -> Any:
        raise AssertionError(args.token)

    def new_resource(self, args: mocks.MockResourceArgs) -> Any:
        raise AssertionError(args.typ)
