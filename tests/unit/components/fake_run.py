"""The program, run inside the SDK in this process, as fast as the SDK can.

What the SDK does for the sake of a real engine on the other end of a wire is cut short: no thread for each
call, no stack trace with each resource, one pickling of each provider's class, one wait for all that is
outstanding in place of one for each, no search for unknown values where there are none, and what
`fake_outputs` and `fake_registration` do.
"""

import asyncio
import contextvars
import gc
import pickle
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from functools import cache
from typing import Any, NoReturn, Protocol
from unittest import mock

import pulumi
from pulumi import output, resource_hooks
from pulumi.dynamic import ResourceProvider, dynamic
from pulumi.dynamic.dynamic import serialize_provider
from pulumi.runtime import mocks, resource, rpc, stack
from pulumi.runtime.proto import source_pb2
from pulumi.runtime.settings import SETTINGS, _get_rpc_manager, configure, set_root_resource
from pulumi.runtime.stack import run_in_stack

from components.docker_restarts import DockerRestart
from providers.galera import local_tables
from providers.ssh import UnreachableError
from tests.unit.components import fake_outputs, fake_registration

PROJECT, ORGANIZATION = "galera-swarm", "organization"


class Monitor(fake_registration.Engine, Protocol):
    """The resource monitor that the program calls. hooks: the program's resource hooks, by name."""

    hooks: dict[str, pulumi.ResourceHook]

    def await_others(self, restart: DockerRestart) -> None:
        """Stand in for the wait before a restart of Docker, which asks the server."""


def run_inside(program: Callable[[], None], monitor: Monitor, stack_name: str, *, preview: bool) -> None:
    """Run a program to its end against this monitor. Raises whatever the program raises."""

    outstanding: set[asyncio.Future[Any]] = set()

    def inside() -> None:
        settings = mocks.MockSettings(
            monitor=monitor,  # type: ignore[arg-type]
            engine=mocks.MockEngine(None),
            project=PROJECT,
            stack=stack_name,
            dry_run=preview,
            organization=ORGANIZATION,
            feature_support={},
            package_refs={},
            outputs=outstanding,
        )
        configure(settings)
        set_root_resource(None)  # type: ignore[arg-type]
        with asyncio.Runner(loop_factory=_Loop) as runner:
            try:
                runner.run(run_in_stack(program))  # type: ignore[arg-type]
            finally:
                runner.run(asyncio.sleep(0))  # a task that is cancelled before its start causes a warning

    def register(hook: pulumi.ResourceHook) -> asyncio.Future[None]:
        monitor.hooks[hook.name] = hook
        registered = asyncio.get_event_loop().create_future()
        registered.set_result(None)
        return registered

    with (
        without_ceremony(),
        mock.patch.dict("os.environ", GALERA_SWARM_SUPERVISED="1"),  # no SSH to fake servers for their lock
        mock.patch.object(local_tables, "connect", _unreachable),
        shortened(monitor, outstanding),
        mock.patch.object(resource_hooks, "register_resource_hook", register),
        mock.patch.object(DockerRestart, "await_others", lambda restart, _: monitor.await_others(restart)),
    ):
        contextvars.copy_context().run(inside)


@contextmanager
def without_ceremony() -> Iterator[None]:
    """Leave out the work that changes nothing of what a resource is declared with."""
    with (
        _pickler_as_it_was(),
        _no_collection(),
        mock.patch.object(resource, "_get_stack_trace", source_pb2.StackTrace),
        mock.patch.object(stack, "wait_for_rpcs", _wait_for_all),
        mock.patch.object(dynamic, "serialize_provider", _pickled),
    ):
        yield


def _unreachable(*_server: Any, **_how: Any) -> NoReturn:
    message = "it is a fake"
    raise UnreachableError(message)


class _Loop(asyncio.SelectorEventLoop):
    """Calls what it is given to run beside it at once: everything here answers without waiting.

    What is due is kept without a handle, since nobody here takes any of it back.
    """

    _ready: deque[Any]
    _scheduled: list[asyncio.TimerHandle]

    def call_soon(  # type: ignore[override]
        self, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> None:
        self._ready.append((context or contextvars.copy_context(), callback, args))

    def _run_once(self) -> None:
        if not self._ready:
            assert self._scheduled, "the resources that are left wait for each other"
            super()._run_once()  # type: ignore[misc]
        for _ in range(len(self._ready)):
            due = self._ready.popleft()
            if isinstance(due, tuple):
                context, callback, args = due
                context.run(callback, *args)
            elif not due.cancelled():
                due._run()

    def run_in_executor(self, _executor: Any, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:
        done = self.create_future()
        try:
            done.set_result(func(*args))
        except Exception as exc:  # noqa: BLE001 -- whoever awaits it gets it
            done.set_exception(exc)
        return done


@contextmanager
def shortened(monitor: Monitor, outstanding: set[asyncio.Future[Any]]) -> Iterator[None]:
    """Put the short cuts in place during the block."""

    def track(made: pulumi.Output[Any]) -> None:
        outstanding.add(made._data)

    def untrack(made: pulumi.Output[Any]) -> None:
        outstanding.discard(made._data)

    with (
        mock.patch.object(pulumi.Output, "_track", track),
        mock.patch.object(pulumi.Output, "_untrack", untrack),
        mock.patch.object(pulumi.ResourceOptions, "_copy", _copied),
        fake_outputs.in_place(),
        fake_registration.straight_to(monitor),
        nullcontext() if monitor.preview else _all_is_known(),
    ):
        yield


@contextmanager
def _all_is_known() -> Iterator[None]:
    """Skip the SDK's search for unknown values outside of previews, where there are none."""
    with (
        mock.patch.object(rpc, "contains_unknowns", _contains_none),
        mock.patch.object(output, "contains_unknowns", _contains_none),
    ):
        yield


def _contains_none(_value: Any) -> bool:
    return False


def _copied(options: pulumi.ResourceOptions) -> pulumi.ResourceOptions:
    copy = object.__new__(type(options))
    copy.__dict__ = vars(options).copy()
    return copy


def _pickled(provider: ResourceProvider) -> str:
    """Pickle each provider class once, since providers without state differ only by their class."""
    return serialize_provider(provider) if vars(provider) else _pickled_class(type(provider))


@cache
def _pickled_class(of: type[ResourceProvider]) -> str:
    return serialize_provider(of())


async def _wait_for_all() -> None:
    """Until no registration and no output is outstanding, or one has failed."""
    registering = _get_rpc_manager()
    while True:
        while registering.rpcs:
            await registering.rpcs.pop()
        if registering.unhandled_exception is not None:
            raise registering.unhandled_exception
        outstanding: list[asyncio.Future[Any]] = list(SETTINGS.outputs)
        SETTINGS.outputs.clear()
        for future in outstanding:
            if future.done():
                future.result()
        if outstanding:
            await asyncio.gather(*(future for future in outstanding if not future.done()))
        elif not registering.rpcs:
            return


@contextmanager
def _no_collection() -> Iterator[None]:
    """Suspend garbage collection.

    Tests keep what a run leaves, so repeated collections would find nothing.
    """
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()


@contextmanager
def _pickler_as_it_was() -> Iterator[None]:
    """Restore the pickler afterwards.

    The SDK wraps it once more for each dynamic resource, and never unwraps it.

    That is no matter in one program, but many in one process would end in a RecursionError.
    """
    original = pickle._Pickler._batch_setitems  # type: ignore[attr-defined]
    try:
        yield
    finally:
        pickle._Pickler._batch_setitems = original  # type: ignore[attr-defined]
