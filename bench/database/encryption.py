"""The cost of TLS: the same workloads through load balancers, alternately in plain text and encrypted."""

import statistics
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import dsa
from cryptography.x509.oid import NameOID

from bench.database.contest import TURNS, UNIT
from bench.database.sysbench import (
    Access,
    build,
    connections,
    prepare,
    reading_transactions,
    writer_account,
    writing_transactions,
)
from bench.stage import Stage
from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.galera_service.default_cluster import authority_of, default_cluster
from tests.e2e.galera_service.members import Members

#: The target, in percent. A larger loss needs investigating.
MOST_LOST = 15.0
#: Each workload, and the load balancers' port that it uses.
WORK: Mapping[str, tuple[Callable[[Access], float], int]] = {
    "writing transactions": (writing_transactions, LoadBalancer().writer_port),
    "reading transactions": (reading_transactions, LoadBalancer().reader_port),
    "clients that reconnect": (connections, LoadBalancer().reader_port),
}
CLEAR, BETWEEN, EVERYWHERE = "in clear text", "with TLS between members", "with TLS everywhere"


def encryption(stage: Stage) -> None:
    """Measure each workload in each setup, and the loss through TLS, as the median of the turns."""
    build()
    with _cluster(encrypted=False) as clear, _cluster(encrypted=True) as encrypted:
        setups = {CLEAR: clear, BETWEEN: replace(encrypted, certificates=None), EVERYWHERE: encrypted}
        for what, (measure, port) in WORK.items():
            accesses = {name: replace(access, port=port) for name, access in setups.items()}
            rounds = [{name: measure(access) for name, access in accesses.items()} for _ in range(TURNS)]
            found = {name: statistics.median(rates[name] for rates in rounds) for name in accesses}
            for name, rate in found.items():
                stage.note("tls", f"{what}, {name}", rate, unit=UNIT)
            lost = 100 * (1 - found[EVERYWHERE] / found[CLEAR])
            stage.note("tls", f"{what}: lost by TLS", lost, unit="%", target=MOST_LOST)


@contextmanager
def _cluster(*, encrypted: bool) -> Iterator[Access]:
    """Yield three members with a load balancer and the tables. With TLS, the client uses it too."""
    with default_cluster(has_tls=encrypted) as balancers, writer_account(balancers) as access:
        prepare(access)
        yield replace(access, certificates=_client_files(balancers.members) if encrypted else None)


def _client_files(members: Members) -> Path:
    """Return a new directory with the files of a TLS client."""
    (directory := members.scratch / "clients").mkdir()
    (directory / "client-cert.pem").write_text(unsent := _unused_client_certificate())
    (directory / "client-key.pem").write_text(unsent)
    (directory / "cacert.pem").write_text(authority_of(members))
    return directory


def _unused_client_certificate() -> str:
    """Return a client certificate with its key, which sysbench insists on loading.

    A server without a client CA would reject it. TLS 1.3 has no DSA signatures, so OpenSSL never sends it.
    """
    key, now = dsa.generate_private_key(2048), datetime.now(UTC)
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "client")])
    made = x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key())
    made = made.serial_number(1).not_valid_before(now).not_valid_after(now + timedelta(days=1))
    forms = (serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    signed = made.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
    return (signed + key.private_bytes(*forms)).decode()
