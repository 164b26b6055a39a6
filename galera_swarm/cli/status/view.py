"""Defines how `status` shows a service: a table with a row from each server that runs it."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.workstation.terminal.layout import Table
from providers.ssh import Session

TlsEndpoint = tuple[str, str, int]
"""The service, address and port at which a certificate is presented."""


@dataclass(frozen=True, kw_only=True)
class View:
    """How `status` queries and shows one service.

    name: the service in `status --json`, which also lists it under `problems` when it `fails`.
    places: the servers that run the service, each with what `ask` needs there; empty if it is off.
    ask: queries one server, given its session, name and place. Raises SshError when the session breaks.
    silent: the row of an unreachable server, given its name and place.
    table: renders all rows. fails: whether they make the stack unhealthy (`status` exits with 2).
    title, brief: its name and its one line in a terminal. warnings: what needs attention although it
    does not fail. needs_database: it fails whenever no member serves. service: the swarm service at a place.
    awaits_takeover: whether the rows fail only because none of them does the work that one server does.
    as_json: the rows in `status --json`; the format is documented and must stay compatible.
    tls_endpoints: pairs of a server and an endpoint there that presents a certificate from the stack's CA.
    """

    name: str
    places: Callable[[Outputs], Mapping[str, Any]]
    ask: Callable[[Session, str, Any, Outputs], Any]
    silent: Callable[[str, Any], Any]
    table: Callable[[Outputs, Sequence[Any]], Table]
    fails: Callable[[Sequence[Any]], bool]
    title: str
    brief: Callable[[Outputs, Sequence[Any]], str]
    warnings: Callable[[Sequence[Any]], Sequence[str]] = lambda _: ()
    needs_database: bool = False
    awaits_takeover: Callable[[Sequence[Any]], bool] = lambda _: False
    service: Callable[[Any], str] = str
    as_json: Callable[[Sequence[Any]], object] | None = None
    tls_endpoints: Callable[[Outputs], Iterable[tuple[str, TlsEndpoint]]] = lambda _: ()
