"""Validates the user's own certificate in `database.tls`, while the settings are checked."""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID

from providers.pki import pem
from providers.pki.pem import PemError, is_signed

#: How far behind a clock may be.
_CLOCK_SKEW = timedelta(days=1)

Fault = tuple[str, str]
"""The faulty part (`certificate`, `key` or `authority`), and the problem."""


def faults(certificate: str, key: str, authority: str | None, now: datetime) -> Iterator[Fault]:
    """Yield why a server could not use the certificate, or no client could verify it. Never quotes a key.

    All arguments are PEM. certificate: the server's and any intermediate certificates, in any order.
    """
    part = "certificate"
    try:
        chain = pem.chain(certificate)
        part = "key"
        private = pem.private_key(key)
        part = "authority"
        roots = pem.certificates(authority) if authority else []
    except PemError as exc:
        yield part, str(exc)
        return
    if not _key_matches(private, chain[0]):
        if pem.is_ca(chain[0]):
            yield (
                "certificate",
                f"holds only CA certificates, such as {_name(chain[0].subject)}: add the server's",
            )
        else:
            yield "key", f"does not belong to the certificate for {_name(chain[0].subject)}"
        return
    yield from (("certificate", problem) for problem in _unusable(chain[0], now))
    yield from (("certificate", problem) for problem in dict.fromkeys(map(_weak, chain)) if problem)
    yield from (("authority", problem) for problem in dict.fromkeys(map(_weak, roots)) if problem)
    if broken := _broken_chain(chain, roots, now):
        yield broken


def served(certificate: str, key: str) -> str:
    """Return the PEM file that a server loads, built from texts in which `faults` finds nothing."""
    return pem.to_pem(pem.chain(certificate)) + pem.private_key(key)


def ends(certificate: str) -> datetime:
    """Return when the server's certificate in such a text expires."""
    return pem.chain(certificate)[0].not_valid_after_utc


def days_left(certificate: str, now: datetime) -> int:
    """Return the days until the server's certificate expires."""
    return (ends(certificate) - now).days


def names_in(certificate: str) -> list[str]:
    """Return the names and addresses in the server's certificate of a text; none without one."""
    try:
        names = (
            pem.chain(certificate)[0].extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        )
    except ValueError, x509.ExtensionNotFound:
        return []
    return [str(name.value) for name in names if isinstance(name, x509.DNSName | x509.IPAddress)]


def is_for(certificate: str, name: str) -> bool:
    """Return whether the server's certificate in a text is valid for this name; False if there is none.

    Matches like clients do (RFC 9525): ignoring case, and with `*` standing for the whole first label.
    """
    wanted = name.lower().removesuffix(".")
    _, dot, domain = wanted.partition(".")
    return any(
        listed.lower() == wanted or (dot and listed.lower() == f"*.{domain}")
        for listed in names_in(certificate)
    )


def _unusable(certificate: x509.Certificate, now: datetime) -> Iterator[str]:
    if certificate.not_valid_after_utc <= now:
        yield f"expired on {certificate.not_valid_after_utc:%Y-%m-%d}"
    if certificate.not_valid_before_utc > now + _CLOCK_SKEW:
        yield f"is not valid before {certificate.not_valid_before_utc:%Y-%m-%d}"
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        if not any(isinstance(name, x509.DNSName | x509.IPAddress) for name in names):
            yield (
                "names no server in its subjectAltName: have one issued with the names that clients connect"
                " to"
            )
    except x509.ExtensionNotFound:
        yield "has no subjectAltName, which clients need to verify the host name"
    try:
        usages = certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    except x509.ExtensionNotFound:
        return
    # OpenSSL does not accept anyExtendedKeyUsage in place of serverAuth.
    if ExtendedKeyUsageOID.SERVER_AUTH not in usages:
        yield "is not for servers, and clients refuse it: have one issued with extendedKeyUsage serverAuth"


def _weak(certificate: x509.Certificate) -> str:
    """Return why OpenSSL's default security level 2 (112 bits, SSL_CTX_set_security_level) rejects it, or "".

    The server would not load it, and no client would accept it. A root's own signature is never checked.
    """
    key = certificate.public_key()
    least = 224 if isinstance(key, ec.EllipticCurvePublicKey) else 2048
    if hasattr(key, "key_size") and key.key_size < least:
        return (
            f"has a key of {key.key_size} bits in {_name(certificate.subject)}, which OpenSSL refuses as too"
            f" short: have one issued with {least} or more"
        )
    signed_with = certificate.signature_hash_algorithm
    is_root = certificate.issuer == certificate.subject
    if not is_root and isinstance(signed_with, hashes.SHA1 | hashes.MD5):
        return (
            f"has a signature with {signed_with.name.upper()} under {_name(certificate.subject)}, which"
            " OpenSSL refuses as too weak: have one issued with SHA256"
        )
    return ""


def _key_matches(key: str, certificate: x509.Certificate) -> bool:
    public = serialization.load_pem_private_key(key.encode(), password=None).public_key()
    form = (serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return public.public_bytes(*form) == certificate.public_key().public_bytes(*form)


def _broken_chain(
    chain: Sequence[x509.Certificate], roots: Sequence[x509.Certificate], now: datetime
) -> Fault | None:
    """Return the one reason why the chain, in the order of `pem.chain`, does not lead to a root."""
    linked = [chain[0]]
    for candidate in chain[1:]:
        if any(is_signed(below, [candidate]) for below in linked):
            linked.append(candidate)
    others = [other for other in chain if other not in linked]
    last = linked[-1]
    is_whole = is_signed(last, [last])
    is_trusted = any(link in roots or is_signed(link, roots) for link in linked)
    if not (is_whole or is_trusted) and (roots or any(map(pem.is_ca, others))):
        if any(root.subject == last.issuer for root in roots):
            return (
                "authority",
                f"is named {_name(last.issuer)} like the certificate's issuer, but has another key",
            )
        return "certificate", (
            f"lacks the intermediate certificate {_name(last.issuer)}, which signed {_name(last.subject)}:"
            " append it, or if that is a root CA, make it database.tls.authority"
        )
    if others:
        return "certificate", f"holds {_name(others[0].subject)}, which is not part of its chain: remove it"
    if roots and not is_trusted:
        return "authority", f"has not signed the certificate, whose chain ends at {_name(last.issuer)}"
    issuers = [candidate for candidate in (*linked[1:], *roots) if is_signed(chain[0], [candidate])]
    if issuers and all(signer.not_valid_after_utc <= now for signer in issuers):
        issuer = issuers[0]
        day = issuer.not_valid_after_utc.date()
        message = f"holds the issuer {_name(issuer.subject)}, which expired on {day}"
        return "certificate" if issuer in linked else "authority", f"{message}: get its successor from the CA"
    return None


def _name(name: x509.Name) -> str:
    return name.rfc4514_string() or "nobody"
