"""Certificate files as people have them: what is accepted works in OpenSSL, and a refusal names the cause."""

import base64
import contextlib
import ssl
import textwrap
from datetime import UTC, datetime
from itertools import permutations
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.serialization import pkcs7

from providers.pki import given, pem
from tests.certificate_chain import INTERMEDIATE, LEAF, ROOT, issue

NOW = datetime.now(UTC)
L, M, R, KEY = LEAF.pem, INTERMEDIATE.pem, ROOT.pem, LEAF.key()
BAG = "Bag Attributes\n    localKeyID: 01 00 00 00\nsubject=CN = db\n"
PARAMETERS = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
OLD_FORM = serialization.PrivateFormat.TraditionalOpenSSL
BUNDLE = pkcs7.serialize_certificates(
    [issued.certificate for issued in (ROOT, LEAF, INTERMEDIATE)], serialization.Encoding.PEM
).decode()
ACCEPTED = {
    **{
        "-".join(names): ("".join({"leaf": L, "middle": M, "root": R}[name] for name in names), KEY, R)
        for names in (*permutations(("leaf", "middle", "root")), *permutations(("leaf", "middle")))
    },
    "joined without a line end": (L.strip() + M, KEY, R),
    "exported from a pfx on Windows": tuple(
        (BAG + text).replace("\n", "\r\n") for text in (L + BAG + M, KEY, R)
    ),
    "byte order marks": (f"\ufeff{L}\ufeff{M}", f"\ufeff{KEY}", f"\ufeff{R}"),
    "a key behind its curve's parameters": (L + M, PARAMETERS + LEAF.key(OLD_FORM), R),
    "indented": tuple(textwrap.indent(text, "    ") for text in (L + M, KEY, R)),
    "on one line": tuple(text.replace("\n", " ") for text in (L + M, KEY, R)),
    "with escaped line ends": tuple(text.replace("\n", "\\n") for text in (L + M, KEY, R)),
    "the leaf twice": (L + L + M, KEY, R),
    "one file for everything": (KEY + L + M, KEY + L + M, R),
    "the intermediate in the CA bundle": (L, KEY, M.strip() + R),
    "PKCS #7": (BUNDLE, KEY, R),
}


def handshake(server_file: Path, authority: str) -> None:
    """Perform a TLS handshake in memory. Raises SSLError."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(server_file)
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.load_verify_locations(cadata=authority)
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    ours = client.wrap_bio(back, there, server_hostname="db-1.sandbox.test")
    for end in (ours, server.wrap_bio(there, back, server_side=True)):
        with contextlib.suppress(ssl.SSLWantReadError):
            end.do_handshake()
    ours.do_handshake()


@pytest.mark.parametrize("files", ACCEPTED.values(), ids=ACCEPTED)
def test_what_is_accepted_is_loaded_and_verified(files: tuple[str, str, str], tmp_path: Path) -> None:
    certificate, key, authority = files
    assert list(given.faults(certificate, key, authority, NOW)) == []
    (tmp_path / "served").write_text(given.served(certificate, key))
    handshake(tmp_path / "served", pem.to_pem(pem.certificates(authority)))
    assert given.is_for(certificate, "db-1.sandbox.test")
    assert given.ends(certificate) == LEAF.certificate.not_valid_after_utc


def test_a_file_in_order_is_served_as_earlier_releases_did() -> None:
    assert given.served(L + M + R, KEY) == L + M + R + KEY


def block(label: str) -> str:
    return f"-----BEGIN {label}-----\n{base64.b64encode(b'hush' * 9).decode()}\n-----END {label}-----\n"


EXPIRED = issue("Old Intermediate", ROOT, days=-1)
OF_EXPIRED = issue("db", EXPIRED, host="db.test")
LOCKED = LEAF.private.private_bytes(
    serialization.Encoding.PEM, OLD_FORM, serialization.BestAvailableEncryption(b"word")
).decode()
DER = LEAF.certificate.public_bytes(serialization.Encoding.DER).decode(errors="replace")
MISSING = "lacks the intermediate certificate CN=Example Intermediate"
REFUSED = {
    "the leaf alone": ((L, KEY, R), "certificate", MISSING),
    "leaf and root": ((L + R, KEY, R), "certificate", MISSING),
    "root and leaf, of a public CA": ((R + L, KEY, None), "certificate", MISSING),
    "only the chain": ((M + R, KEY, R), "certificate", "holds only CA certificates"),
    "a stranger": ((L + M + issue("Other").pem, KEY, R), "certificate", "CN=Other, which is not part"),
    "another root": ((L + M + R, KEY, issue("Other").pem), "authority", "chain ends at CN=Example Root"),
    "a root of the same name": ((L + M, KEY, issue("Example Root").pem), "authority", "has another key"),
    "an expired intermediate": (
        (OF_EXPIRED.pem + EXPIRED.pem, OF_EXPIRED.key(), R),
        "certificate",
        "CN=Old Intermediate, which expired",
    ),
    "cut off": ((L + M[:200], KEY, R), "certificate", "is cut off"),
    "cut off in the middle": ((L[:200] + M, KEY, R), "certificate", "is cut off"),
    "a line lost": ((L + M.replace(M.splitlines()[2], ""), KEY, R), "certificate", "certificate 2 in it"),
    "a signing request": ((block("CERTIFICATE REQUEST"), KEY, R), "certificate", "signing request"),
    "DER": ((DER, KEY, R), "certificate", "is binary"),
    "swapped": ((KEY, L + M, R), "certificate", "begins with -----BEGIN PRIVATE KEY"),
    "an SSH key": ((L + M, block("OPENSSH PRIVATE KEY"), R), "key", "BEGIN OPENSSH PRIVATE KEY"),
    "a damaged key": ((L + M, block("PRIVATE KEY"), R), "key", "is damaged"),
    "a passphrase in the old form": ((L + M, LOCKED, R), "key", "has a passphrase"),
    "the intermediate's key": ((R + M + L, INTERMEDIATE.key(), R), "key", "certificate for CN=db"),
}


@pytest.mark.parametrize(("files", "part", "cause"), REFUSED.values(), ids=REFUSED)
def test_a_refusal_is_one_problem_with_its_cause(
    files: tuple[str, str, str | None], part: str, cause: str
) -> None:
    ((found, problem),) = given.faults(*files, NOW)
    assert (found, cause in problem) == (part, True), problem
    assert KEY.splitlines()[1] not in problem
