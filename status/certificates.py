"""When the certificates of the stack's services expire.

Each service is asked for the certificate that it presents, since one that was not restarted may still use an
older one than the state records. Client and CA certificates come from the stack's outputs.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from client.outputs import Outputs
from providers.pki import AuthorityArgs, CertificateArgs, parted, served_until, sql_served_until
from providers.ssh import Session
from status.services import VIEWS
from status.view import TlsEndpoint
from tools.terminal.device import Text
from tools.terminal.layout import Table

_DATABASE = "database"


@dataclass(frozen=True, kw_only=True)
class ShownNow:
    """The certificate of a service on one server; `until` is its expiry, or None if none is presented."""

    service: str
    server: str
    until: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class CertificatesNow:
    """The certificates of one service, represented by the first to expire.

    whose: the server or client that has it. seen: the source, "2 of 3 servers" or "outputs". until: its
    expiry. renew_days: how many days before expiry `up` renews it.
    """

    service: str
    whose: str
    seen: str
    until: datetime | None
    renew_days: int

    def days_left(self, now: datetime) -> int | None:
        """Whole days, negative once it has expired."""
        return None if self.until is None else (self.until - now) // timedelta(days=1)

    def state(self, now: datetime) -> str:
        """ "good", "renewal due", "expired" or "not seen"."""
        if self.until is None:
            return "not seen"
        if self.until <= now:
            return "expired"
        return "renewal due" if self.until - timedelta(days=self.renew_days) <= now else "good"


def tls_endpoints(outputs: Outputs) -> dict[str, list[TlsEndpoint]]:
    """By server: the endpoints at which its services present a certificate."""
    endpoints: dict[str, list[TlsEndpoint]] = {}
    for view in VIEWS:
        for server, endpoint in view.tls_endpoints(outputs):
            endpoints.setdefault(server, []).append(endpoint)
    if _members_use_stack_ca(outputs):
        hosts = outputs.get("access", {}).get("hosts", ())
        servers = {one["member"]: host["hostname"] for host in hosts for one in host.get("members", ())}
        for one in outputs["database"]["endpoints"]:
            if one["member"] in servers:
                endpoint = (_DATABASE, one["host"], int(one["port"]))
                endpoints.setdefault(servers[one["member"]], []).append(endpoint)
    return endpoints


def _members_use_stack_ca(outputs: Outputs) -> bool:
    """Whether the members present a certificate that `up` renews."""
    database = outputs.get("database", {})
    return "authority" in database and not database.get("ownCertificate")


def ask_certificates(
    session: Session, hostname: str, endpoints: Sequence[TlsEndpoint]
) -> tuple[ShownNow, ...]:
    """Read the certificate of each endpoint from its own server."""
    return tuple(
        ShownNow(
            service=service,
            server=hostname,
            until=(sql_served_until if service == _DATABASE else served_until)(session, host, port),
        )
        for service, host, port in endpoints
    )


def certificates(outputs: Outputs, shown: Sequence[ShownNow]) -> list[CertificatesNow]:
    """One entry for each service that presents a certificate, one for etcd's clients and one for the CA."""
    found = []
    for service in dict.fromkeys(one.service for one in shown):
        of_service = [one for one in shown if one.service == service]
        known = [(one.until, one.server) for one in of_service if one.until is not None]
        until, whose = min(known) if known else (None, "-")
        seen = f"{len(known)} of {len(of_service)} servers"
        found.append(_entry(service, whose, seen, until, CertificateArgs.renew_days))
    clients = outputs.get("etcd", {}).get("clientCertificates") or {}
    recorded = [(datetime.fromisoformat(end), name) for name, end in clients.items()]
    if recorded:
        until, whose = min(recorded)
        found.append(_entry("etcd clients", whose, "outputs", until, CertificateArgs.renew_days))
    authority = _authority(outputs)
    if authority:
        # Lazy: the package is slow to load, and most stacks have no certificate.
        from providers.pki.x509 import end_of

        found.append(_entry("authority", "-", "outputs", end_of(authority), AuthorityArgs.renew_days))
    return found


def _authority(outputs: Outputs) -> str:
    """The stack's CA certificate, or "" if no service uses it."""
    found = (
        one["authority"]
        for name, one in outputs.items()
        if isinstance(one, Mapping)
        and one.get("authority")
        and (name != _DATABASE or _members_use_stack_ca(outputs))
    )
    return str(next(found, ""))


def succession(outputs: Outputs) -> Iterator[Text]:
    """During a CA rotation: what clients need before the next step."""
    signing_ca, other_ca = parted(_authority(outputs))
    if not other_ca:
        return
    # Lazy: the package is slow to load.
    from providers.pki.x509 import held

    if held(signing_ca) < held(other_ca):  # Compares validity periods: the older CA still signs.
        message = (
            "step 1 of 3 is done: give clients the `authority` from the outputs, which now contains both CAs"
        )
    elif "etcd" in outputs:
        message = "step 2 of 3 is done: give clients of etcd the new `etcdClient`"
    else:
        message = "step 2 of 3 is done"
    yield Text(f"\nCA rotation: {message}; then run `galera-swarm rotate-authority` again", style="yellow")


def _entry(service: str, whose: str, seen: str, until: datetime | None, days: int) -> CertificatesNow:
    return CertificatesNow(service=service, whose=whose, seen=seen, until=until, renew_days=days)


def certificate_table(found: Sequence[CertificatesNow]) -> Table:
    """A table with one row for each entry of `certificates`."""
    table = Table(
        "CERTIFICATES",
        "STATE",
        "DAYS LEFT",
        "FIRST TO EXPIRE",
        "EXPIRES",
        "SEEN",
        optional=("DAYS LEFT", "FIRST TO EXPIRE", "SEEN"),
    )
    now = datetime.now(UTC)
    for one in found:
        state, days = one.state(now), one.days_left(now)
        table.add_row(
            one.service,
            Text(state, style=_STYLES.get(state, "")),
            "-" if days is None else str(days),
            one.whose,
            one.until.strftime("%Y-%m-%d") if one.until else "-",
            one.seen,
        )
    return table


def certificate_trouble(found: Sequence[CertificatesNow]) -> Iterator[Text]:
    """The remedy for certificates that are expired or due for renewal."""
    now = datetime.now(UTC)
    for state, problem in _TROUBLE.items():
        services = [one.service for one in found if one.state(now) == state]
        if services:
            yield Text(
                (f"\n{problem}: {', '.join(services)}; `galera-swarm up` renews them"), style=_STYLES[state]
            )


_STYLES = {"renewal due": "yellow", "expired": "red"}
_TROUBLE = {
    "renewal due": "certificates whose renewal is due",
    "expired": "certificates that have expired, so that new connections are refused",
}
