"""Parses the user's own certificates and keys leniently, and writes them in the form that OpenSSL loads.

Text around the blocks, line ends, indentation and the order of a chain do not matter.
"""

import base64
import re
from collections.abc import Sequence

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.serialization import pkcs7

_BLOCK = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----((?:(?!-----).)*)(-----END \1-----)?", re.DOTALL)
#: What may appear between the characters of a block: white space, also escaped as in JSON.
_SPACE = re.compile(r"\s|\\[rn]")
_LINE = 64


class PemError(ValueError):
    """Why a text cannot be used, worded to follow the setting's name. It never quotes the text."""


def certificates(text: str) -> list[x509.Certificate]:
    """Return the certificates of a text, each once, in its order. Raises PemError."""
    found: list[x509.Certificate] = []
    blocks = _blocks(text)
    for label, body in blocks:
        try:
            if label in ("CERTIFICATE", "X509 CERTIFICATE"):
                found.append(x509.load_der_x509_certificate(_decoded(body)))
            elif label == "PKCS7":
                found += pkcs7.load_der_pkcs7_certificates(_decoded(body))
        except (ValueError, UnsupportedAlgorithm) as exc:
            message = f"is damaged: certificate {len(found) + 1} in it cannot be decoded; copy the file again"
            raise PemError(message) from exc
    if not found:
        raise PemError(_describe_content(text, blocks, "a certificate"))
    return list(dict.fromkeys(found))


def private_key(text: str) -> str:
    """Return the private key of a text, alone. Raises PemError."""
    blocks = _blocks(text)
    keys = [(label, body) for label, body in blocks if label.endswith("PRIVATE KEY") and "SSH" not in label]
    if not keys:
        raise PemError(_describe_content(text, blocks, "a private key"))
    label, body = keys[0]
    if label.startswith("ENCRYPTED") or "DEK-Info:" in body:
        message = "has a passphrase, which cannot be entered at startup: remove it with `openssl pkey`"
        raise PemError(message)
    compact = _SPACE.sub("", body)
    lines = [compact[at : at + _LINE] for at in range(0, len(compact), _LINE)]
    key = "\n".join([f"-----BEGIN {label}-----", *lines, f"-----END {label}-----\n"])
    try:
        serialization.load_pem_private_key(key.encode(), password=None)
    except (ValueError, UnsupportedAlgorithm) as exc:
        message = "is damaged, or a kind of key that TLS cannot use; copy the file again"
        raise PemError(message) from exc
    return key


def holds_key(text: str) -> bool:
    """Return whether there is a private key in a text."""
    return "PRIVATE KEY-----" in text


def chain(text: str) -> list[x509.Certificate]:
    """Return the certificates of a text: the server's first, then each one's issuer, then any others.

    Raises PemError.
    """
    left = certificates(text)
    ends = [
        candidate
        for candidate in left
        if not any(is_signed(other, [candidate]) for other in left if other != candidate)
    ]
    ordered = [min(ends or left, key=is_ca)]
    left.remove(ordered[0])
    while issuers := [candidate for candidate in left if is_signed(ordered[-1], [candidate])]:
        ordered.append(issuers[0])
        left.remove(issuers[0])
    return ordered + left


def to_pem(items: Sequence[x509.Certificate]) -> str:
    """Return the certificates as PEM."""
    return "".join(certificate.public_bytes(serialization.Encoding.PEM).decode() for certificate in items)


def is_signed(certificate: x509.Certificate, by: Sequence[x509.Certificate]) -> bool:
    """Return whether one of the certificates in `by` has issued this one."""
    for candidate in by:
        try:
            certificate.verify_directly_issued_by(candidate)
        except InvalidSignature, TypeError:
            continue
        except ValueError, UnsupportedAlgorithm:
            # Another name, or a signature that the library no longer verifies, such as SHA-1.
            if certificate.issuer != candidate.subject:
                continue
        return True
    return False


def is_ca(certificate: x509.Certificate) -> bool:
    """Return whether it may issue certificates."""
    try:
        return certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    except x509.ExtensionNotFound:
        return False


def _blocks(text: str) -> list[tuple[str, str]]:
    blocks = _BLOCK.findall(text)
    for label, _, end in blocks:
        if not end:
            message = f"is cut off: the line -----END {label}----- is missing; copy the whole file"
            raise PemError(message)
    return [(label, body) for label, body, _ in blocks]


def _decoded(body: str) -> bytes:
    return base64.b64decode(_SPACE.sub("", body), validate=True)


def _describe_content(text: str, blocks: Sequence[tuple[str, str]], wanted: str) -> str:
    """Return what the text is, if it does not hold what is wanted."""
    if blocks:
        label = blocks[0][0]
        if label.endswith("REQUEST"):
            return f"is a signing request (CSR), not {wanted}: use the file that the CA sent back"
        if label == "TRUSTED CERTIFICATE":
            return "is in OpenSSL's trusted format: convert it with `openssl x509 -in FILE`"
        return f"is not {wanted} in PEM: it begins with -----BEGIN {label}-----"
    if "\ufffd" in text or "\0" in text:
        return (
            f"is binary, not {wanted} in PEM: convert a .pfx or .p12 file with `openssl pkcs12 -nodes`, and"
            " a DER file with `openssl x509 -inform der` or `openssl pkey -inform der`"
        )
    return f"is not {wanted} in PEM: give the content of the file, with its -----BEGIN line, not its name"
