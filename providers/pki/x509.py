"""Generates P-256 keys and X.509 certificates, all as PEM. Slow to import, so callers load it late."""

import hashlib
import ipaddress
from dataclasses import dataclass
from datetime import datetime

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

_USAGES = {"server": ExtendedKeyUsageOID.SERVER_AUTH, "client": ExtendedKeyUsageOID.CLIENT_AUTH}


@dataclass(frozen=True, kw_only=True)
class Names:
    """A certificate's subject, its alternative names, and its usages: "server", "client"."""

    common_name: str
    dns_names: tuple[str, ...]
    addresses: tuple[str, ...]
    usages: tuple[str, ...]


def new_key() -> str:
    """Return a private key (P-256, PKCS #8)."""
    return (
        ec.generate_private_key(ec.SECP256R1())
        .private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
        .decode()
    )


def public_digest(private_key: str) -> str:
    """Return the digest of a key's public part."""
    der = (
        _key(private_key)
        .public_key()
        .public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    )
    return hashlib.sha256(der).hexdigest()[:16]


def end_of(certificate: str) -> datetime:
    """Return when a certificate expires."""
    return x509.load_pem_x509_certificate(certificate.encode()).not_valid_after_utc


def held(text: str) -> tuple[datetime, datetime]:
    """Return the validity period of the first certificate in a text, which others and a key may follow.

    The others are ignored: clients need only those that lead to their own CA, so one may be long expired.
    """
    found = x509.load_pem_x509_certificate(text.encode())
    return found.not_valid_before_utc, found.not_valid_after_utc


def self_signed(private_key: str, common_name: str, *, begins: datetime, ends: datetime) -> str:
    """Return the certificate of a CA that may sign only end-entity certificates."""
    key, name = _key(private_key), _name(common_name)
    builder = (
        _builder(name, name, key.public_key(), begins, ends)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_key_usage(is_authority=True), critical=True)
    )
    return _pem(builder.sign(key, hashes.SHA256()))


def signed(
    private_key: str,
    names: Names,
    *,
    authority_certificate: str,
    authority_key: str,
    begins: datetime,
    ends: datetime,
) -> str:
    """Return a certificate for the public part of `private_key`, signed by the CA."""
    issuer = x509.load_pem_x509_certificate(authority_certificate.encode())
    signer = _key(authority_key)
    builder = (
        _builder(_name(names.common_name), issuer.subject, _key(private_key).public_key(), begins, ends)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_key_usage(is_authority=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage([_USAGES[usage] for usage in names.usages]), critical=False)
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), critical=False
        )
    )
    alternatives: list[x509.GeneralName] = [x509.DNSName(name) for name in names.dns_names]
    alternatives += [x509.IPAddress(ipaddress.ip_address(address)) for address in names.addresses]
    if alternatives:
        builder = builder.add_extension(x509.SubjectAlternativeName(alternatives), critical=False)
    return _pem(builder.sign(signer, hashes.SHA256()))


def _builder(
    subject: x509.Name, issuer: x509.Name, public: ec.EllipticCurvePublicKey, begins: datetime, ends: datetime
) -> x509.CertificateBuilder:
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(public)
        .serial_number(x509.random_serial_number())
        .not_valid_before(begins)
        .not_valid_after(ends)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(public), critical=False)
    )


def _key_usage(*, is_authority: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not is_authority,
        key_cert_sign=is_authority,
        crl_sign=is_authority,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _name(common_name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])


def _key(pem: str) -> ec.EllipticCurvePrivateKey:
    key = serialization.load_pem_private_key(pem.encode(), password=None)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        message = "the recorded key is not an EC key, so galera-swarm did not create it"
        raise TypeError(message)
    return key


def _pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(serialization.Encoding.PEM).decode()
