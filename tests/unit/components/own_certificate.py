"""The TLS settings of a user who brings a certificate of their own."""

from datetime import UTC, datetime, timedelta

from providers.pki.x509 import Names, new_key, self_signed, signed

_KEY, _NOW = new_key(), datetime.now(UTC).replace(microsecond=0)
OWN_ENDS = _NOW + timedelta(days=90)
_ROOT = self_signed(_KEY, "own", begins=_NOW, ends=OWN_ENDS + timedelta(days=9))
OWN = {
    "clients": "optional",
    "certificate": signed(
        _KEY,
        Names(common_name="own", dns_names=("db.test",), addresses=(), usages=("server",)),
        authority_certificate=_ROOT,
        authority_key=_KEY,
        begins=_NOW,
        ends=OWN_ENDS,
    ),
    "serverName": "db.test",
    "key": _KEY,
}
