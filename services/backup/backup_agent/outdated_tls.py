"""Lets an agent reach a member whose certificate is genuine, but has expired or is not valid yet.

Applications that do not verify keep writing then, so backups have to continue. MariaDB's clients cannot
ignore only the dates, not even with a pinned fingerprint. So the certificate is verified here, and for a
minute the clients then encrypt without verifying.
"""

import socket
import ssl
import struct
import time
from pathlib import Path

#: OpenSSL's X509_V_FLAG_NO_CHECK_TIME, and its errors CERT_NOT_YET_VALID and CERT_HAS_EXPIRED.
_NO_CHECK_TIME, _DATE_ERRORS = 0x200000, (9, 10)
#: The protocol's SSLRequest: 32 bytes, packet 1, the capabilities PROTOCOL_41 and SSL, a size, utf8mb4.
_SSL_REQUEST = struct.pack("<HxBIIB23x", 32, 1, 0x200 | 0x800, 1 << 24, 45)
_EXCUSED_SECONDS = 60


class OutdatedTls:
    """One member's certificate. login: an option file that does not verify it."""

    def __init__(self, host: str, port: int, authority: Path, login: Path) -> None:
        self._address, self._authority, self.login = (host, port), authority, login
        self._until = 0.0

    @property
    def is_excused(self) -> bool:
        """Whether `examine` has just found that only the dates are wrong."""
        return time.monotonic() < self._until

    def examine(self) -> bool:
        """Whether the stack's CA has issued the certificate for this host, and only its dates are wrong."""
        try:
            is_outdated = self._error(0) in _DATE_ERRORS and not self._error(_NO_CHECK_TIME)
        except OSError:
            return False
        self._until = time.monotonic() + _EXCUSED_SECONDS if is_outdated else 0
        return is_outdated

    def _error(self, flags: int) -> int:
        """OpenSSL's reason for refusing the certificate, or 0."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self._authority)
        context.verify_flags |= flags
        with socket.create_connection(self._address, 3) as link:
            with link.makefile("rb") as greeting:
                greeting.read(int.from_bytes(greeting.read(4)[:3], "little"))
            link.sendall(_SSL_REQUEST)
            try:
                context.wrap_socket(link, server_hostname=self._address[0]).close()
            except ssl.SSLCertVerificationError as exc:
                return exc.verify_code or -1
        return 0
