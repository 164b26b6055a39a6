"""The base class of our dynamic providers: no instance state, and a declarative diff.

A dynamic provider is pickled into the stack's state, and one instance is shared by all threads of the plugin,
so it must hold nothing. Its diff receives the old *outputs* and the new *inputs*. Either may contain the
marker of a value that is unknown until the deployment runs.
"""

import sys
from abc import abstractmethod
from collections.abc import Mapping, Sequence
from typing import Any, ClassVar

from pulumi.dynamic import CheckResult, CreateResult, DiffResult, ReadResult, ResourceProvider, UpdateResult

from providers.forced_replacement import is_unknown, watch


class StatelessProvider(ResourceProvider):
    """Compares declared properties only, and never plans a replacement from a value that is not known yet."""

    serialize_as_secret_always = False

    INPUTS: ClassVar[tuple[str, ...]] = ()
    """All inputs, so that `read` can pick them out of the outputs."""
    IDENTITY: ClassVar[tuple[str, ...]] = ()
    """Inputs whose change, once known, replaces the resource."""
    GOES_WITH: ClassVar[tuple[str, ...]] = ()
    """The IDENTITY inputs that hold the id of the underlying server. That id is unknown only while the server
    is being replaced, and this resource must be deleted first, so an unknown value means replacement."""
    COMPARED: ClassVar[tuple[str, ...]] = ()
    """Inputs whose change is an update. Inputs in no list, such as timeouts, never cause one."""
    DUE: ClassVar[tuple[str, ...]] = ()
    """Inputs that force an update in every run in which they are true, whatever their last value."""
    DELETE_FIRST: ClassVar[bool] = False
    """Whether the old resource must be deleted before its replacement is created."""
    REPLACEABLE: ClassVar[bool] = False
    """Whether `pulumi up --replace` gives a correct result. Otherwise it is refused."""

    def __init_subclass__(cls) -> None:
        watch(cls)

    def __getstate__(self) -> dict[str, Any]:
        return {}

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Accepts all inputs."""
        return CheckResult(news, [])

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Plan a replacement for a changed IDENTITY, and an update for other changed or unknown inputs."""
        replaces = [key for key in self.IDENTITY if self._replaced(key, _olds.get(key), _news.get(key))]
        if replaces:
            return DiffResult(changes=True, replaces=replaces, delete_before_replace=self.DELETE_FIRST)
        watched = (*self.IDENTITY, *self.COMPARED)
        is_due = any(_news.get(key) is True for key in self.DUE)
        if is_due or any(changed(_olds.get(key), _news.get(key)) for key in self.COMPARED):
            return DiffResult(changes=True, replaces=[])
        if any(holds_unknown(_news.get(key)) for key in watched):
            return DiffResult(changes=True, replaces=[])  # Pulumi would agree, and print all inputs
        return DiffResult(changes=False, replaces=[])

    def _replaced(self, key: str, old: Any, new: Any) -> bool:
        if holds_unknown(new):
            return key in self.GOES_WITH
        return changed(old, new)

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Returns the recorded state, for resources that only record a past event."""
        return self.found(id_, props)

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Store the new inputs and keep the outputs."""
        return UpdateResult(outs=self.taken_over(_olds, _news))

    def taken_over(self, olds: Mapping[str, Any], news: Mapping[str, Any]) -> dict[str, Any]:
        """Return the new inputs merged with the old outputs, without inputs that were removed."""
        kept = {key: value for key, value in olds.items() if key not in self.INPUTS}
        return without_provider({**kept, **news})

    def found(self, id_: str, outs: Mapping[str, Any]) -> ReadResult:
        """Return the result of `read` for a resource that exists.

        Without the inputs, all would show as changed.
        """
        clean = without_provider(outs)
        return ReadResult(id_, outs=clean, inputs={key: clean[key] for key in self.INPUTS if key in clean})

    def unseen(self, id_: str, props: Mapping[str, Any], reason: Exception) -> ReadResult:
        """Return the result of `read` for an unreachable resource: warns, and keeps the recorded state."""
        print(f"warning: {id_} could not be read, so its recorded state is kept: {reason}", file=sys.stderr)
        return self.found(id_, props)


watch(StatelessProvider)


class RepeatedProvider(StatelessProvider):
    """The base class of a step or readiness check that runs at creation and again at every update."""

    ID: ClassVar[str]
    """The resource's id, with inputs in braces."""

    @abstractmethod
    def apply(self, props: dict[str, Any]) -> Mapping[str, Any] | None:
        """Run the step, and return its outputs, if any."""

    def create(self, props: dict[str, Any]) -> CreateResult:
        found = self.apply(props) or {}
        return CreateResult(self.ID.format_map(props), outs={**without_provider(props), **found})

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        return UpdateResult(outs={**self.taken_over(_olds, _news), **(self.apply(_news) or {})})


def gone() -> ReadResult:
    """Return the result of `read` for a resource that no longer exists."""
    return ReadResult("", outs={})


def without_provider(props: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy without `__provider`, which the plugin adds to every dictionary that it is given."""
    return {key: value for key, value in props.items() if key != "__provider"}


def holds_unknown(value: Any) -> bool:
    """Return whether a value, or anything inside it, is not known before the deployment runs."""
    if isinstance(value, (list, tuple)):
        return any(map(holds_unknown, value))
    if isinstance(value, Mapping):
        return any(map(holds_unknown, value.values()))
    return is_unknown(value)


def changed(old: Any, new: Any) -> bool:
    """Return whether two values are known to differ.

    Unknown parts count as equal, 1 equals 1.0, and a missing key equals None, because Pulumi drops None.
    """
    if old == new or is_unknown(old) or is_unknown(new):
        return False
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        return any(changed(old.get(key), new.get(key)) for key in {*old, *new})
    if _is_sequence(old) and _is_sequence(new):
        return len(old) != len(new) or any(changed(a, b) for a, b in zip(old, new, strict=True))
    return True


def whole(props: Mapping[str, Any], key: str, default: int | None = None) -> int:
    """Return a numeric property as an int; Pulumi passes every number as a float.

    Raises KeyError if it is missing and there is no default.
    """
    value = props.get(key)
    if value is None:
        if default is None:
            raise KeyError(key)
        return default
    return int(value)


def _is_sequence(value: Any) -> bool:
    return isinstance(value, Sequence) and not isinstance(value, str)
