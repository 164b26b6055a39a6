"""The part of `galera-swarm status` that shows when the stack's TLS certificates expire.

Each service is asked for the certificate that it presents, since one that was not restarted may still use an
older one than the state records. Client and CA certificates come from the stack's outputs.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from galera_swarm.cli.client.outputs import Outputs, member_port
from galera_swarm.cli.status.services import VIEWS
from galera_swarm.cli.status.view import TlsEndpoint
from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.layout import Table
from providers.pki import AuthorityArgs, CertificateArgs, parted, served_until, sql_served_until
from providers.ssh import Session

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
        """Return the whole days, negative once it has expired."""
        return None if self.until is None else (self.until - now) // timedelta(days=1)

    def state(self, now: datetime) -> str:
        """Return "good", "renewal due", "expired" or "not seen"."""
        if self.until is None:
            return "not seen"
        if self.until <= now:
            return "expired"
        return "renewal due" if self.until - timedelta(days=self.renew_days) <= now else "good"


def tls_endpoints(outputs: Outputs) -> dict[str, list[TlsEndpoint]]:
    """Return, by server, the endpoints at which its services present a certificate."""
    endpoints: dict[str, list[TlsEndpoint]] = {}
    for view in VIEWS:
        for server, endpoint in view.tls_endpoints(outputs):
            endpoints.setdefault(server, []).append(endpoint)
    if _members_use_stack_ca(outputs):
        hosts = outputs.get("access", {}).get("hosts", ())
        servers = {member["member"]: host["hostname"] for host in hosts for member in host.get("members", ())}
        for entry in outputs["database"]["endpoints"]:
            if entry["member"] in servers:
                endpoint = (_DATABASE, entry["host"], member_port(entry))
                endpoints.setdefault(servers[entry["member"]], []).append(endpoint)
    return endpoints


def _members_use_stack_ca(outputs: Outputs) -> bool:
    """Return whether the members present a certificate that `up` renews."""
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
    """Return an entry for each service that presents a certificate, for etcd's clients, and for the CA."""
    found = []
    for service in dict.fromkeys(certificate.service for certificate in shown):
        of_service = [certificate for certificate in shown if certificate.service == service]
        known = [
            (certificate.until, certificate.server)
            for certificate in of_service
            if certificate.until is not None
        ]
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
    """Return the stack's CA certificate, or "" if no service uses it."""
    found = (
        section["authority"]
        for name, section in outputs.items()
        if isinstance(section, Mapping)
        and section.get("authority")
        and (name != _DATABASE or _members_use_stack_ca(outputs))
    )
    return str(outputs.get("authority") or next(found, ""))  # up to 0.7.0, only the sections have it


def succession(outputs: Outputs) -> Iterator[Text]:
    """Yield what clients need before the next step of a CA rotation."""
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
    """Return a table with one row for each entry of `certificates`."""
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
    for certificate in found:
        state, days = certificate.state(now), certificate.days_left(now)
        table.add_row(
            certificate.service,
            Text(state, style=_STYLES.get(state, "")),
            "-" if days is None else str(days),
            certificate.whose,
            certificate.until.strftime("%Y-%m-%d") if certificate.until else "-",
            certificate.seen,
        )
    return table


def certificate_trouble(found: Sequence[CertificatesNow]) -> Iterator[Text]:
    """Yield the remedy for certificates that are expired or due for renewal."""
    now = datetime.now(UTC)
    for state, problem in _TROUBLE.items():
        services = [certificate.service for certificate in found if certificate.state(now) == state]
        if services:
            yield Text(
                (f"\n{problem}: {', '.join(services)}; `galera-swarm up` renews them"), style=_STYLES[state]
            )


_STYLES = {"renewal due": "yellow", "expired": "red"}
_TROUBLE = {
    "renewal due": "certificates whose renewal is due",
    "expired": "certificates that have expired, so that new connections are refused",
}
