"""Derives a resource's inputs from its arguments dataclass, so that a new field needs no other change."""

import inspect
from collections.abc import Collection, Mapping, Sequence
from dataclasses import fields
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import Resource, ResourceProvider


def inputs_of(args: type) -> tuple[str, ...]:
    """Return the names of all arguments, for `StatelessProvider.INPUTS`."""
    return tuple(field.name for field in fields(args))


def all_but(inputs: Collection[str], *left_out: str) -> tuple[str, ...]:
    """Return the inputs for `StatelessProvider.COMPARED` by exclusion, so that a new input is compared.

    Raises ValueError for a name that is not an input.
    """
    unknown = set(left_out) - set(inputs)
    if unknown:
        message = f"{', '.join(sorted(unknown))} cannot be left out of {', '.join(inputs)}"
        raise ValueError(message)
    return tuple(name for name in inputs if name not in left_out)


def props_of(args: Any, resource: type[Resource], *secrets: str) -> dict[str, Any]:
    """Return the arguments as Pulumi properties, with None for each output that the resource annotates.

    secrets: the names of the arguments to mark as secret.
    """
    props = {field.name: _plain(getattr(args, field.name)) for field in fields(args)}
    outputs = [name for name in inspect.get_annotations(resource) if name not in props]
    hidden = {name: pulumi.Output.secret(props[name]) for name in secrets}
    return {**props, **hidden, **dict.fromkeys(outputs)}


class ResourceOf[Args](Resource):
    """A resource whose inputs are the fields of `Args`. A subclass sets PROVIDER and annotates outputs."""

    PROVIDER: ClassVar[type[ResourceProvider]]
    SECRET_INPUTS: ClassVar[tuple[str, ...]] = ()
    SECRET_OUTPUTS: ClassVar[tuple[str, ...]] = ()

    def __init__(self, name: str, args: Args, opts: pulumi.ResourceOptions | None = None) -> None:
        if self.SECRET_OUTPUTS:
            hidden = pulumi.ResourceOptions(additional_secret_outputs=list(self.SECRET_OUTPUTS))
            opts = pulumi.ResourceOptions.merge(opts, hidden)
        declared = next(base for base in type(self).__mro__ if "PROVIDER" in vars(base))
        super().__init__(self.PROVIDER(), name, props_of(args, declared, *self.SECRET_INPUTS), opts)


def _plain(value: Any) -> Any:
    """Converts mappings and sequences, recursively, to the dicts and lists that Pulumi serialises."""
    if value is None or isinstance(value, (str, int, pulumi.Output)):
        return value
    if isinstance(value, Mapping):
        return {key: _plain(item) for key, item in value.items()}
    if isinstance(value, Sequence):
        return [_plain(item) for item in value]
    return value
