"""Checks SoftLayer's endpoint and credentials with one read-only call, before the program declares servers.

Without it, a dead endpoint or a wrong key would show only at the first order, as one failure per server. It
avoids the SoftLayer package, whose import takes longer than the call.
"""

import base64
import http.client
import urllib.error
import urllib.request
import xmlrpc.client
from urllib.parse import urlsplit
from xml.parsers.expat import ExpatError

from providers.softlayer.client import LOOPBACK_HOSTS
from providers.softlayer.faults import Kind, classify

PATIENCE_SECONDS = 15.0
_ATTEMPTS = 2


def preflight(endpoint: str, username: str, api_key: str) -> tuple[str, str] | None:
    """Return the config key at fault and what is wrong with it, or None.

    Reports only errors that would certainly stop every call. The real calls retry after transient ones.
    """
    last_error = ""
    for _ in range(_ATTEMPTS):
        try:
            _probe(endpoint, username, api_key)
        except xmlrpc.client.Fault as fault:
            if classify(fault).kind is Kind.CREDENTIALS:
                return "cloud.apiKey", f"the cloud refuses user {username} with this key: {fault.faultString}"
            return None
        except urllib.error.HTTPError as refusal:
            if refusal.code in (401, 403):
                return "cloud.apiKey", f"the cloud refuses user {username} with this key ({refusal})"
            if refusal.code < 500 and refusal.code not in (408, 429):
                return "cloud.endpoint", f"something answers there, but not the SoftLayer API ({refusal})"
            return None
        except (OSError, http.client.HTTPException) as fault:
            last_error = str(getattr(fault, "reason", fault)) or type(fault).__name__
        except (ExpatError, xmlrpc.client.ResponseError, ValueError) as fault:
            return "cloud.endpoint", f"something answers there, but not the SoftLayer XML-RPC API ({fault})"
        else:
            return None
    return "cloud.endpoint", f"does not answer ({last_error}); check the address, the network and any proxy"


def _probe(endpoint: str, username: str, api_key: str) -> None:
    headers: dict[str, object] = {"SoftLayer_ObjectMask": {"mask": "mask[id]"}}
    request = urllib.request.Request(  # noqa: S310 -- settings accept http and https only
        f"{endpoint.rstrip('/')}/SoftLayer_Account", method="POST"
    )
    request.add_header("Content-Type", "application/xml")
    if username == "apikey":
        basic = base64.b64encode(f"{username}:{api_key}".encode()).decode()
        request.add_header("Authorization", f"Basic {basic}")
    else:
        headers["authenticate"] = {"username": username, "apiKey": api_key}
    request.data = xmlrpc.client.dumps(({"headers": headers},), "getCurrentUser", allow_none=True).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler(_proxies(endpoint)))
    with opener.open(request, timeout=PATIENCE_SECONDS) as answer:
        xmlrpc.client.loads(answer.read(), use_builtin_types=True)


def _proxies(endpoint: str) -> dict[str, str]:
    """Return the proxy that the real calls will use.

    Unlike their library, urllib does not know `all_proxy`.
    """
    given, url = urllib.request.getproxies(), urlsplit(endpoint)
    proxy = given.get(url.scheme) or given.get("all")
    return {url.scheme: proxy} if proxy and url.hostname not in LOOPBACK_HOSTS else {}
