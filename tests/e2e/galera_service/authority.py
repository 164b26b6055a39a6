"""Certificates for plain members."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

from providers.pki import x509


class Authority:
    """A CA that writes certificates where the program does."""

    def __init__(self, directory: Path, *, days: int = 900) -> None:
        self.directory, self.now = directory, datetime.now(UTC).replace(microsecond=0)
        self.key = x509.new_key()
        self.certificate = self.lasting(days)

    def lasting(self, days: int) -> str:
        """Return the CA's certificate with the same key, valid for that many days from now."""
        begins, ends = self.now - timedelta(days=1000), self.now + timedelta(days=days)
        return x509.self_signed(self.key, "test", begins=begins, ends=ends)

    def lay(self, name: str, *addresses: str, days: int = 100, names: tuple[str, ...] = ()) -> None:
        key = x509.new_key()
        certificate = x509.signed(
            key,
            x509.Names(common_name="t", dns_names=names, addresses=addresses, usages=("server", "client")),
            authority_certificate=self.certificate,
            authority_key=self.key,
            begins=self.now - timedelta(days=900),
            ends=self.now + timedelta(days=days),
        )
        self.put(name, certificate + key)

    def put(self, name: str, text: str) -> None:
        draft = self.directory / "new"
        draft.write_text(text)
        draft.chmod(0o400)
        draft.rename(self.directory / name)
