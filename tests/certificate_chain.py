"""A root CA, an intermediate and a server's certificate, as a commercial CA issues them."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID


@dataclass(frozen=True)
class Issued:
    certificate: x509.Certificate
    private: ec.EllipticCurvePrivateKey

    @property
    def pem(self) -> str:
        return self.certificate.public_bytes(serialization.Encoding.PEM).decode()

    def key(self, form: serialization.PrivateFormat = serialization.PrivateFormat.PKCS8) -> str:
        return self.private.private_bytes(
            serialization.Encoding.PEM, form, serialization.NoEncryption()
        ).decode()


def issue(name: str, by: Issued | None = None, *, host: str = "", days: int = 90) -> Issued:
    """Return a server's certificate if `host` is given, else a CA's. Without `by` it signs itself."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    made = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(by.certificate.subject if by else subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=30))
        .not_valid_after(now + timedelta(days=days))
        .add_extension(x509.BasicConstraints(ca=not host, path_length=None), critical=True)
    )
    if host:
        made = made.add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), critical=False)
    return Issued(made.sign(by.private if by else key, hashes.SHA256()), key)


ROOT = issue("Example Root", days=900)
INTERMEDIATE = issue("Example Intermediate", ROOT, days=400)
LEAF = issue("db", INTERMEDIATE, host="*.sandbox.test")
