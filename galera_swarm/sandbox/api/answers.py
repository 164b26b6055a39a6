"""Answers one request to the sandbox's SoftLayer API, in XML-RPC or REST; server.py calls `answer`.

It authenticates, dispatches and logs the call. A fault script (faults.py) may delay or fail the call.
"""

import logging
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, replace

import galera_swarm.sandbox.api.services  # noqa: F401 - registers the methods
from galera_swarm.sandbox.api.calls import CallLog
from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call, dispatch
from galera_swarm.sandbox.api.errors import AccessError, ApiError, refuse_as
from galera_swarm.sandbox.api.faults import ORDER_KINDS, Faults, FaultScript
from galera_swarm.sandbox.api.protocol import Credentials, Protocol, Reply
from galera_swarm.sandbox.api.subjects import hostnames

log = logging.getLogger(__name__)

_STALL_SECONDS = 3600.0


@dataclass(frozen=True, kw_only=True)
class RequestContext:
    """The state that request handlers share. `stopping` interrupts the delays of fault scripts."""

    cloud: Cloud
    faults: Faults
    calls: CallLog
    stopping: threading.Event


def answer(
    context: RequestContext, protocol: Protocol, read: Callable[[], tuple[Credentials, Call]]
) -> Reply:
    """Answer the request that `read` decodes, and log it."""
    started = time.time()
    try:
        credentials, call = read()
    except ApiError as fault:
        return protocol.refuse(fault)
    names = hostnames(context.cloud, call)
    outcome = "ok"
    try:
        _authenticate(context.cloud, credentials)
        script = context.faults.take(call.service, call.method, names)
        if script is None:
            return _run(context.cloud, call, protocol)
        outcome = f"fault-script:{script.kind}:{script.when}"
        return _run_faulty(context, call, script, protocol)
    except ApiError as fault:
        outcome = fault.code if outcome == "ok" else outcome
        return protocol.refuse(fault)
    finally:
        context.calls.add(started, call.service, call.method, call.object_id, names, outcome)


def _authenticate(cloud: Cloud, given: Credentials) -> None:
    if given.username is None or given.api_key is None:
        code, message = "Public", "Access Denied. No valid authentication headers found."
        raise AccessError(code, message)
    if not cloud.accepts(given.username, given.api_key):
        code, message = "InvalidLegacyToken", "Invalid API token."
        raise AccessError(code, message)


def _run(cloud: Cloud, call: Call, protocol: Protocol) -> Reply:
    """Dispatch the call. A bug in the sandbox is logged, and returned as the cloud's internal error."""
    try:
        found = dispatch(cloud, call)
        return Reply(200, protocol.encode(found.value), found.total)
    except ApiError:
        raise
    except Exception:
        log.exception("SoftLayer_%s::%s failed", call.service, call.method)
        refuse_as("-32603", "Internal Error")


def _run_faulty(context: RequestContext, call: Call, script: FaultScript, protocol: Protocol) -> Reply:
    """Return what the client gets when a fault script fires."""
    if script.kind in ORDER_KINDS:
        return _run(context.cloud, replace(call, order_faults=script.order_faults()), protocol)
    reply = Reply(200)
    if script.when == "after" or script.kind in ("slow", "truncate"):
        reply = _run(context.cloud, call, protocol)
    wait = script.delay or (_STALL_SECONDS if script.kind == "stall" else 0)
    if wait:
        context.stopping.wait(wait)
    error = script.error()
    if error is not None:
        raise error
    if script.kind == "http":
        return Reply(script.status, script.body.encode())
    if script.kind in ("bad-body", "empty-body"):
        return Reply(200, script.body.encode() if script.kind == "bad-body" else b"")
    if script.kind == "truncate":
        return replace(reply, truncated=True)
    return reply if script.kind == "slow" else Reply(None)
