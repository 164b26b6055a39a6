"""The types that XML-RPC (wire.py) and REST (rest.py) share in the sandbox's SoftLayer API."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from galera_swarm.sandbox.api.errors import ApiError


@dataclass(frozen=True)
class Credentials:
    """A request's credentials; both are None if it has none."""

    username: str | None
    api_key: str | None


@dataclass(frozen=True)
class Reply:
    """An HTTP response; without a status, the connection is dropped.

    `total` is the length of a list before paging. A `truncated` response ends in the middle of its body.
    """

    status: int | None
    body: bytes = b""
    total: int | None = None
    truncated: bool = False


@dataclass(frozen=True, kw_only=True)
class Protocol:
    """How a protocol encodes a result and a fault."""

    content_type: str
    encode: Callable[[Any], bytes]
    refuse: Callable[[ApiError], Reply]
