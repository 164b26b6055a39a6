"""Decodes the REST requests of the sandbox's SoftLayer API for server.py, and encodes the responses.

    GET  /rest/v3.1/SoftLayer_Account/getVirtualGuests.json?objectMask=…&objectFilter={…}&resultLimit=0,100
    POST /rest/v3.1/SoftLayer_Virtual_Guest/123/setTags.json   {"parameters": ["blue"]}

Without a method, the verb says which: read, create, edit or delete the object. The forms are those that the
clients softlayer-python (`transports/rest.py`) and softlayer-go (`session/rest.go`) send.
"""

import json
import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qs, unquote

from galera_swarm.sandbox.api.dispatch import Call, plain_name
from galera_swarm.sandbox.api.errors import AccessError, ApiError, refuse_as
from galera_swarm.sandbox.api.protocol import Credentials, Protocol, Reply
from galera_swarm.sandbox.api.wire import basic_credentials

ROOT = "/rest/v3.1"
_BY_VERB = {"GET": "getObject", "POST": "createObject", "PUT": "editObject", "DELETE": "deleteObject"}


def decode(
    verb: str, path: str, query: str, body: bytes, authorization: str | None
) -> tuple[Credentials, Call]:
    """Read a request; raises `ApiError` when it is not well formed."""
    service, identifier, method = _target(verb, path)
    options = {name: values[-1] for name, values in parse_qs(query).items()}
    offset, limit = _limit(options.get("resultLimit"))
    sent = _json("the body", body.decode("utf-8", "replace")) if body.strip() else {}
    parameters = sent.get("parameters", []) if isinstance(sent, dict) else None
    if not isinstance(parameters, list):
        refuse_as("WebService_BadRequest", 'The body must be {"parameters": [...]}.')
    wanted = _json("objectFilter", options["objectFilter"]) if options.get("objectFilter") else {}
    call = Call(
        service=plain_name(service),
        method=method,
        args=tuple(parameters),
        object_id=identifier,
        mask=options.get("objectMask", ""),
        filter=wanted if isinstance(wanted, Mapping) else {},
        limit=limit,
        offset=offset,
    )
    return basic_credentials(authorization), call


def _target(verb: str, path: str) -> tuple[str, str | None, str]:
    """Return the service, id and method of a path such as
    `/SoftLayer_Virtual_Guest/123/getPowerState.json`.
    """
    parts = [unquote(part) for part in path.removeprefix(ROOT).strip("/").split("/")]
    name, dot, form = parts[-1].rpartition(".")
    if dot and form != "json":
        refuse_as(
            "WebService_BadRequest", f"The sandbox does not implement the response format {form}; use json."
        )
    parts[-1] = name if dot else parts[-1]
    service, *rest = parts
    method = rest.pop() if rest and re.fullmatch(r"[A-Za-z]\w*", rest[-1]) else _BY_VERB[verb]
    if len(rest) > 1:
        refuse_as("WebService_BadRequest", f"The path {path} has more than a service, an id and a method.")
    # A relation may be named by itself: `/SoftLayer_Account/VirtualGuests.json`.
    return service, next(iter(rest), None), f"get{method}" if method[0].isupper() else method


def _limit(text: str | None) -> tuple[int, int]:
    """Return the offset and the limit of `offset,limit`. A single number is the limit."""
    offset, _, limit = (text or "0").rpartition(",")
    if not re.fullmatch(r"\d*", offset.strip()) or not re.fullmatch(r"\d+", limit.strip()):
        refuse_as("WebService_BadRequest", f"Invalid result limit: {text!r} is not OFFSET,LIMIT.")
    return int(offset or 0), int(limit)


def _json(what: str, text: str) -> Any:
    try:
        return json.loads(text)
    except json.JSONDecodeError as exc:
        refuse_as("WebService_BadRequest", f"{what} is not well formed: {exc}.")


def _refuse(fault: ApiError) -> Reply:
    """Encode a fault. The stock client shows `error` and the status, and drops the code."""
    code = fault.code if not fault.code.startswith("-") else "SoftLayer_Exception_Public"
    body = json.dumps({"error": fault.message, "code": code}).encode()
    if isinstance(fault, AccessError):
        return Reply(401, body)
    return Reply(404 if fault.code.endswith("_ObjectNotFound") else 500, body)


REST = Protocol(
    content_type="application/json", encode=lambda value: json.dumps(value).encode(), refuse=_refuse
)
