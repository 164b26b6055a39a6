"""A CA for servers that a test starts, in place of a stack's."""

import ssl
import urllib.request
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

from providers.pki.x509 import Names, new_key, self_signed, signed

_KEY, _NOW = new_key(), datetime.now(UTC)
_LIFE = {"begins": _NOW - timedelta(days=400), "ends": _NOW + timedelta(days=3650)}
AUTHORITY = self_signed(_KEY, "tests", **_LIFE)
#: A CA with the same name that has signed nothing.
STRANGER = self_signed(new_key(), "tests", **_LIFE)


def identity(*dns_names: str, addresses: Sequence[str] = ("127.0.0.1",)) -> str:
    """Return a certificate and its key, like `CertificateAuthority.issue_for_https`."""
    key = new_key()
    names = Names(common_name="tests", dns_names=dns_names, addresses=tuple(addresses), usages=("server",))
    return signed(key, names, authority_certificate=AUTHORITY, authority_key=_KEY, **_LIFE) + key


def serving(directory: Path, *dns_names: str) -> ssl.SSLContext:
    """Return the context of a server on loopback."""
    (file := directory / "https.pem").write_text(identity(*dns_names))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    return context


def trusting(authority: str | None = None) -> ssl.SSLContext:
    """Return a client's context for a stack's CA.

    Without one it trusts AUTHORITY under any name, since a container's address is known only after its start.
    """
    context = ssl.create_default_context(cadata=authority or AUTHORITY)
    context.check_hostname = authority is not None
    return context


def opener(authority: str | None = None) -> urllib.request.OpenerDirector:
    """Return a client without a proxy, which verifies like `trusting`."""
    verified = urllib.request.HTTPSHandler(context=trusting(authority))
    return urllib.request.build_opener(urllib.request.ProxyHandler({}), verified)
