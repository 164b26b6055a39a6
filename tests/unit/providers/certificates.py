"""A certificate as a member is given it."""

from datetime import UTC, datetime, timedelta

from providers.pki.x509 import new_key, self_signed


def shown(*, ended: bool = False) -> str:
    """Return one that holds now, or that did until yesterday."""
    now = datetime.now(UTC)
    ends = now + timedelta(days=-1 if ended else 700)
    return self_signed(new_key(), "a member", begins=now - timedelta(days=400), ends=ends)
