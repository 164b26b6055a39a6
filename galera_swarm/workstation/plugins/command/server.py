"""The gRPC server of our substitute for Pulumi's plugin `command`. Each call runs in its own thread."""

# ruff: noqa: N802 - the protocol names the methods

import os
import secrets
import sys
import threading
from collections.abc import Callable
from concurrent import futures
from typing import Any, NoReturn

import grpc  # type: ignore[import-untyped]
from google.protobuf import empty_pb2  # type: ignore[import-untyped]
from pulumi.runtime import proto
from pulumi.runtime.proto import engine_pb2, engine_pb2_grpc, provider_pb2_grpc

from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from galera_swarm.workstation.plugins.command.diff import changes
from galera_swarm.workstation.plugins.command.errors import CommandError
from galera_swarm.workstation.plugins.command.resources import RESOURCES, Operation, Resource
from galera_swarm.workstation.plugins.command.schema import UNCHANGEABLE, VERSION, problems, recorded
from galera_swarm.workstation.plugins.command.values import decode, encode

_CONCURRENT_CALLS = 256
_MAX_MESSAGE_BYTES = 400 * 1024 * 1024
_ENGINE_CHECK_SECONDS = 1.0
_KINDS = {"add": "ADD", "delete": "DELETE", "update": "UPDATE"}


class CommandServer(provider_pb2_grpc.ResourceProviderServicer):
    """Answers Pulumi. Errors end a call with one clean message instead of a traceback."""

    def __init__(self, engine: engine_pb2_grpc.EngineStub | None) -> None:
        self._engine = engine
        self.cancellation = Cancellation()

    def GetPluginInfo(self, _request: Any, _context: Any) -> Any:
        """Report the version of the published plugin that this one replaces."""
        return proto.PluginInfo(version=VERSION)

    def CheckConfig(self, request: Any, _context: Any) -> Any:
        """Accept any configuration, since there is nothing to configure."""
        return proto.CheckResponse(inputs=request.news)

    def DiffConfig(self, _request: Any, _context: Any) -> Any:
        """Report no change, since configuration never replaces anything."""
        return proto.DiffResponse(changes=proto.DiffResponse.DIFF_NONE)

    def Configure(self, _request: Any, _context: Any) -> Any:
        """Ask the engine to tag secrets, and to call create and update in previews too."""
        return proto.ConfigureResponse(acceptSecrets=True, supportsPreview=True)

    def Cancel(self, _request: Any, _context: Any) -> Any:
        """End every running command and connection."""
        self.cancellation.request()
        return empty_pb2.Empty()

    def Check(self, request: Any, context: Any) -> Any:
        """Validate the inputs, and complete them."""
        inputs, token = decode(request.news), _token(request.urn)
        wrong = _resource(request.urn, context).problems(inputs) | problems(token, inputs)
        return proto.CheckResponse(inputs=encode(recorded(token, inputs)), failures=_failures(wrong))

    def Diff(self, request: Any, context: Any) -> Any:
        """Compare the recorded inputs with the new ones. Defaults that an older state lacks are no change."""
        _resource(request.urn, context)
        token = _token(request.urn)
        olds = request.old_inputs if request.old_inputs.fields else request.olds
        found = changes(recorded(token, decode(olds)), recorded(token, decode(request.news)))
        ignored = set(request.ignoreChanges)
        found = [change for change in found if change.root not in ignored and change.path not in ignored]
        replacing = {change for change in found if change.replaces or token in UNCHANGEABLE}
        detail = {
            change.path: proto.PropertyDiff(
                kind=getattr(
                    proto.PropertyDiff, _KINDS[change.kind] + ("_REPLACE" if change in replacing else "")
                ),
                inputDiff=True,
            )
            for change in found
        }
        return proto.DiffResponse(
            changes=proto.DiffResponse.DIFF_SOME if found else proto.DiffResponse.DIFF_NONE,
            diffs=sorted({change.root for change in found}),
            replaces=sorted({change.root for change in replacing}),
            detailedDiff=detail,
            hasDetailedDiff=True,
        )

    def Create(self, request: Any, context: Any) -> Any:
        """Create the resource, or in a preview return what is already known."""
        resource, inputs = _resource(request.urn, context), decode(request.properties)
        name = request.urn.rsplit("::", 1)[-1]
        if request.preview:
            return proto.CreateResponse(id="", properties=encode(resource.preview(inputs, None)))
        state = _guarded(context, lambda: resource.create(inputs, self._operation(request.urn)))
        return proto.CreateResponse(id=name + secrets.token_hex(4), properties=encode(state))

    def Update(self, request: Any, context: Any) -> Any:
        """Update the resource, or in a preview return what is already known."""
        resource, olds, news = _resource(request.urn, context), decode(request.olds), decode(request.news)
        if request.preview:
            return proto.UpdateResponse(properties=encode(resource.preview(news, olds)))
        state = _guarded(context, lambda: resource.update(olds, news, self._operation(request.urn)))
        return proto.UpdateResponse(properties=encode(state))

    def Delete(self, request: Any, context: Any) -> Any:
        """Delete the resource."""
        resource, state = _resource(request.urn, context), decode(request.properties)
        _guarded(context, lambda: resource.delete(state, self._operation(request.urn)))
        return empty_pb2.Empty()

    def Read(self, request: Any, _context: Any) -> Any:
        """Return the recorded state, since a command has nothing to read back."""
        return proto.ReadResponse(id=request.id, properties=request.properties, inputs=request.inputs)

    def Invoke(self, request: Any, context: Any) -> Any:
        """Implement `command:local:run`: run a local command now and return its output."""
        if request.tok != "command:local:run":
            _abort(context, f"the function {request.tok} does not exist in the package command")
        arguments = decode(request.args)
        wrong = problems(request.tok, arguments)
        if wrong:
            return proto.InvokeResponse(failures=_failures(wrong))
        inputs = arguments | {"create": arguments.get("command")}
        local = RESOURCES["command:local:Command"]
        state = _guarded(context, lambda: local.create(inputs, self._operation("")))
        del state["create"]
        return proto.InvokeResponse(**{"return": encode(state)})

    def _operation(self, urn: str) -> Operation:
        return Operation(cancellation=self.cancellation, log=lambda line: self._log(urn, line))

    def _log(self, urn: str, line: str) -> None:
        if self._engine is None:
            return
        message = engine_pb2.LogRequest(severity=engine_pb2.INFO, message=line, urn=urn)
        try:
            self._engine.Log(message)
        except grpc.RpcError:
            # Pulumi has exited, and the watcher thread will end this process.
            return


def serve(engine_address: str | None) -> None:
    """Serve until Pulumi, the parent process, exits."""
    engine = None
    if engine_address:
        channel = grpc.insecure_channel(engine_address, options=[("grpc.enable_http_proxy", 0)])
        engine = engine_pb2_grpc.EngineStub(channel)
    servicer = CommandServer(engine)
    sizes = [(f"grpc.max_{way}_message_length", _MAX_MESSAGE_BYTES) for way in ("receive", "send")]
    pool = futures.ThreadPoolExecutor(max_workers=_CONCURRENT_CALLS)
    server = grpc.server(pool, options=sizes)
    provider_pb2_grpc.add_ResourceProviderServicer_to_server(servicer, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    threading.Thread(target=_end_with_the_engine, args=(os.getppid(), servicer), daemon=True).start()
    sys.stdout.write(f"{port}\n")
    sys.stdout.flush()
    server.wait_for_termination()


def _end_with_the_engine(engine_pid: int, servicer: CommandServer) -> None:
    """Exit with Pulumi. If it is killed, a command that kept running would interfere with the next run."""
    pause = threading.Event()
    while os.getppid() == engine_pid:
        pause.wait(_ENGINE_CHECK_SECONDS)
    servicer.cancellation.request()
    pause.wait(_ENGINE_CHECK_SECONDS)
    os._exit(1)


def _token(urn: str) -> str:
    return urn.split("::")[2].rsplit("$", 1)[-1]


def _resource(urn: str, context: Any) -> Resource:
    token = _token(urn)
    if token not in RESOURCES:
        _abort(context, f"the resource type {token} does not exist in the package command")
    return RESOURCES[token]


def _failures(wrong: dict[str, str]) -> list[Any]:
    return [proto.CheckFailure(property=name, reason=reason) for name, reason in wrong.items()]


def _guarded[T](context: Any, call: Callable[[], T]) -> T:
    try:
        return call()
    except CommandError as exc:
        _abort(context, str(exc))


def _abort(context: Any, message: str) -> NoReturn:
    context.abort(grpc.StatusCode.UNKNOWN, message)
    raise AssertionError(message)
