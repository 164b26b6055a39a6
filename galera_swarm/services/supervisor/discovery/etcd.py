"""A client for etcd's v3 JSON gateway.

A response that is not exactly as expected counts as none: nothing is known, so nothing is allowed.
"""

import base64
import http.client
import json
import socket
import ssl
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from typing import Any

from galera_swarm.services.supervisor.network import Resolver
from galera_swarm.services.supervisor.settings import Paths, Settings

_SECONDS, _CONNECT_SECONDS, _MAX_BYTES = 3, 2, 262144
Json = dict[str, Any]


class EtcdError(Exception):
    """No endpoint has given a proper answer, so the outcome is unknown."""


def _encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def is_absent(key: str) -> Json:
    return {"key": _encoded(key), "target": "VERSION", "result": "EQUAL", "version": "0"}


def is_equal(key: str, value: str) -> Json:
    return {"key": _encoded(key), "target": "VALUE", "result": "EQUAL", "value": _encoded(value)}


def put(key: str, value: str, lease: str = "") -> Json:
    return {
        "request_put": {"key": _encoded(key), "value": _encoded(value), **({"lease": lease} if lease else {})}
    }


def delete(key: str) -> Json:
    return {"request_delete_range": {"key": _encoded(key)}}


def tls_context(settings: Settings, paths: Paths) -> ssl.SSLContext | None:
    """A member with a TLS volume always uses the certificate there, which may change between requests.

    While that is missing, requests fail. Any other member uses its Docker secrets, or plain TCP if it has
    none for etcd. Raises OSError.
    """
    if settings.tls_clients:
        authority, own = paths.tls / "etcd-authority.pem", [paths.tls / "etcd.pem"]
    elif (key := paths.secrets / "galera_etcd_key").exists():
        authority, own = (
            paths.program / "etcd-authority.pem",
            [paths.secrets / "galera_etcd_certificate", key],
        )
    else:
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(authority)
    context.load_cert_chain(own[0], own[-1])
    return context


@contextmanager
def _understood() -> Iterator[None]:
    try:
        yield
    except (ValueError, LookupError, TypeError, AttributeError) as exc:
        raise EtcdError from exc


class Etcd:
    """endpoints: as HOST:PORT. Every method raises EtcdError."""

    def __init__(self, endpoints: Sequence[str], tls: Callable[[], ssl.SSLContext | None]) -> None:
        self._resolvers = {endpoint: Resolver(endpoint.partition(":")[0]) for endpoint in endpoints}
        self._tls, self._preferred = tls, endpoints[0]

    def _call(self, path: str, body: Json) -> Json:
        """Begin with the endpoint that answered last time."""
        for endpoint in dict.fromkeys((self._preferred, *self._resolvers)):
            with suppress(OSError, ValueError, LookupError, RecursionError, http.client.HTTPException):
                reply = self._post(endpoint, path, body)
                self._preferred = endpoint
                return reply
        raise EtcdError

    def _post(self, endpoint: str, path: str, body: Json) -> Json:
        host, _, port = endpoint.partition(":")
        address = self._resolvers[endpoint].addresses(_CONNECT_SECONDS)[0]
        with closing(http.client.HTTPConnection(host, int(port))) as connection:
            connection.sock = socket.create_connection((address, int(port)), _CONNECT_SECONDS)
            connection.sock.settimeout(_SECONDS)
            if context := self._tls():
                connection.sock = context.wrap_socket(connection.sock, server_hostname=host)
            connection.request("POST", path, json.dumps(body).encode(), {"Content-Type": "application/json"})
            with connection.getresponse() as response:
                match response.status, json.loads(response.read(_MAX_BYTES)):
                    case (200, {"result": {"header": dict()} as reply}) | (200, {"header": dict()} as reply):
                        return dict(reply)
        raise ValueError(path)

    def values(self, key: str) -> list[str]:
        """Return the key's value, or that of every key below it if it ends in a slash."""
        query = {"key": _encoded(key)}
        if key.endswith("/"):
            query["range_end"] = _encoded(f"{key[:-1]}0")  # "0" follows "/" in ASCII.
        reply = self._call("/v3/kv/range", query)
        with _understood():
            values = [each.get("value", "") for each in reply.get("kvs", []) if each["key"]]
            if reply.keys() - {"header", "kvs", "count"} or reply.get("count", "0") != str(len(values)):
                raise EtcdError
            return [base64.b64decode(value, validate=True).decode(errors="replace") for value in values]

    def value(self, key: str) -> str:
        """Return nothing if the key does not exist."""
        return "".join(self.values(key))

    def transact(self, comparisons: Sequence[Json], writes: Sequence[Json]) -> bool:
        """Return whether every comparison holds. Only then do the writes happen."""
        reply = self._call("/v3/kv/txn", {"compare": comparisons, "success": writes})
        has_succeeded = reply.get("succeeded") is True
        has_failed = not reply.get("succeeded") and not reply.get("responses")
        if reply.keys() - {"header", "succeeded", "responses"} or not (has_succeeded or has_failed):
            raise EtcdError
        return has_succeeded

    def grant(self, seconds: int) -> str:
        """Create a lease, and return its id."""
        reply = self._call("/v3/lease/grant", {"TTL": str(seconds)})
        with _understood():
            return str(int(reply["ID"]))

    def renew(self, lease: str) -> bool:
        """Return False if it has expired."""
        reply = self._call("/v3/lease/keepalive", {"ID": lease})
        with _understood():
            if reply["ID"] != lease:
                raise EtcdError
            return int(reply.get("TTL", 0)) > 0

    def revoke(self, lease: str) -> None:
        self._call("/v3/lease/revoke", {"ID": lease})
