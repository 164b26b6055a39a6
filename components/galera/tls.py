"""The members' TLS: the certificate volume on each server, and whether clients must use TLS.

`database.tls.clients` and `database.tls.members` (traffic between members) are each none, optional or
required. `members` moves by one step per `up`, and needs `clients` to be at least optional. Members enforce
`clients: required` only once `demand_tls` has added its file, after the stack's own clients use TLS.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import pulumi

from components.certificate_authority import CertificateAuthority, CertificateAuthorityArgs
from components.container_parts import Volume
from components.infrastructure import Infrastructure, ServiceHost
from galera_swarm.settings.held_ports import demanding_servers
from galera_swarm.settings.model import database_names
from providers.galera import TlsDemand, TlsFiles, TlsFilesArgs
from providers.galera.tls_files import DEMANDED, VERIFIED_BY, WANTED

#: Where the members expect the files (services/supervisor/lifecycle/certificates.py).
_INSIDE = "/etc/galera-swarm/tls"


@dataclass(frozen=True, kw_only=True)
class MemberTls:
    """The members' TLS modes and certificates. clients, members: the values of `database.tls`.

    volume: the name of the Docker volume on each server. files: its contents by name, all secret.
    network: the members' network. ends: the expiry of the members' certificate.
    oldest_id: identifies the oldest CA that members trust for traffic between them.
    """

    clients: str
    members: str
    volume: str
    files: Mapping[str, pulumi.Input[str]]
    network: pulumi.Resource
    oldest_id: pulumi.Input[str] | None = None
    ends: pulumi.Input[str] | None = None

    @property
    def environment(self) -> dict[str, pulumi.Input[str]]:
        """Return the members' TLS variables.

        `oldest_id` restarts them when an old CA is dropped, because a running Galera only ever adds CAs
        (`load_crypto_context` in its gu_asio.cpp).
        """
        between = {"GALERA_TLS_MEMBERS": self.members, "GALERA_TLS_AUTHORITY": self.oldest_id or ""}
        # `required` is also passed as `optional`, so that switching between them restarts no member.
        return {"GALERA_TLS_CLIENTS": "optional", **(between if self.members != "none" else {})}

    @property
    def restart_settings(self) -> dict[str, str]:
        """Return the values of `database.tls` whose change restarts the members."""
        return {"clients": "optional", "members": self.members}

    @property
    def triggers(self) -> list[pulumi.Input[str]]:
        """Rerun the readiness checks after a renewal: the old certificate may have kept members apart."""
        return [self.ends] if self.ends else []

    @property
    def volumes(self) -> list[Volume]:
        """Return the volumes to mount in the members' containers."""
        return [Volume(name=self.volume, target=_INSIDE)]

    def write_to(self, hosts: Sequence[ServiceHost], parent: pulumi.Resource) -> list[pulumi.Resource]:
        """Write the files to these servers. A member's service must depend on the result.

        The files depend on the network as a guard. If the state was lost while members still run, creating
        the network fails because it exists. So those members never load certificates from a new CA, which
        their clients would not trust.
        """
        return [
            TlsFiles(
                f"{self.volume}-{host.hostname}",
                TlsFilesArgs(ssh=host.ssh, server_id=host.server_id, volume=self.volume, files=self.files),
                pulumi.ResourceOptions(
                    parent=parent, depends_on=[*host.ready, self.network], deleted_with=host.ready[0]
                ),
            )
            for host in {host.hostname: host for host in hosts}.values()
        ]


def member_tls(infra: Infrastructure) -> MemberTls | None:
    """Return the members' TLS setup from the settings; None without TLS."""
    tls, name = infra.settings.database.tls, infra.settings.database.cluster_name
    if tls.clients == "none":
        return None
    certificate = _user_certificate(infra) or _issued_certificate(infra)
    files: dict[str, pulumi.Input[str]] = {
        WANTED: f"{tls.clients}\n",
        VERIFIED_BY: trusted_by_own_clients(infra) or "",
        "clients.pem": certificate,
    }
    clients_only = MemberTls(
        clients=tls.clients, members=tls.members, volume=_volume(name), files=files, network=infra.network
    )
    return clients_only if tls.members == "none" else _with_replication_tls(infra, clients_only)


def _volume(cluster_name: str) -> str:
    return f"{cluster_name}-tls"


def demand_tls(infra: Infrastructure, after: Sequence[pulumi.Resource]) -> list[TlsDemand]:
    """With `clients: required`, make members refuse plaintext clients once `after` is ready.

    If others already do, a new server's member does not wait for that: a public port may lead to it.
    """
    database = infra.settings.database
    if database.tls.clients != "required":
        return []
    volume, demands = _volume(database.cluster_name), []
    is_demanded = bool(demanding_servers(infra.settings))
    for name in dict.fromkeys(member.server.name for member in infra.settings.members):
        host = infra.hosts[name]
        args = TlsFilesArgs(ssh=host.ssh, server_id=host.server_id, volume=volume, files={DEMANDED: ""})
        before = [*host.ready, infra.network] if is_demanded else list(after)
        options = pulumi.ResourceOptions(depends_on=before, deleted_with=host.ready[0])
        demands.append(TlsDemand(f"{volume}-demand-{name}", args, options))
    return demands


def own_accounts_need_tls(infra: Infrastructure) -> bool | None:
    """Return `require_tls` for an account of the stack's own, which may be created after the members start.

    At its start, each member does the same for the accounts that exist (services/supervisor/flavors).
    """
    return infra.settings.database.tls.clients != "none" or None


def trusted_by_clients(infra: Infrastructure) -> pulumi.Input[str] | None:
    """Return the CA certificate with which clients verify the members; None if they need none."""
    tls = infra.settings.database.tls
    if tls.clients == "none":
        return None
    if not tls.certificate:
        return infra.authority.certificate
    from providers.pki import pem

    return tls.authority and pem.to_pem(pem.certificates(tls.authority))


def trusted_by_own_clients(infra: Infrastructure) -> pulumi.Input[str] | None:
    """Return the CA certificate with which the program and agents verify the members; None if they cannot.

    These clients change after the members, so they must not verify in an `up` that adds or removes the
    members' certificate. Only `members: required` rules that out, since the step before and after it is
    `optional`, which has a certificate too. A user-supplied certificate lacks the names that they connect to.
    """
    tls = infra.settings.database.tls
    return infra.authority.certificate if tls.members == "required" and not tls.certificate else None


def _user_certificate(infra: Infrastructure) -> pulumi.Output[str] | None:
    tls = infra.settings.database.tls
    if tls.certificate is None or tls.key is None:
        return None
    # Imported late: the package is slow to load, and most stacks supply no certificate.
    from providers.pki import given

    infra.other_ends["database.tls.certificate"] = given.ends(tls.certificate).isoformat()
    return pulumi.Output.secret(given.served(tls.certificate, tls.key.get_secret_value()))


def _issued_certificate(infra: Infrastructure) -> pulumi.Output[str]:
    """Return one server certificate for all members, with all their names and addresses: through a load
    balancer, a client connects to one server and may reach the member on another.
    """
    settings = infra.settings
    name = settings.database.cluster_name
    virtual = [address] if (address := settings.load_balancer.address) else []
    issued = infra.authority.issue(
        f"{name}-certificate",
        common_name=name,
        dns_names=list(database_names(settings.config)),
        addresses=[*(host.private_ip for host in infra.hosts.values()), "127.0.0.1", *virtual],
        usages=["server"],
    )
    # Clients from 11.4 on can verify a member by the password instead of a CA, but early ones only if the
    # chain ends in a self-signed certificate (ma_verification_callback in MariaDB's Connector/C 3.4).
    return pulumi.Output.concat(issued.certificate, infra.authority.signer, issued.private_key)


def _with_replication_tls(infra: Infrastructure, clients_only: MemberTls) -> MemberTls:
    """Add the certificate for traffic between members. Galera checks only the issuer, not the name, so this
    has its own CA: the stack's other certificates must not admit anyone to the cluster."""
    settings = infra.settings
    name = settings.database.cluster_name
    stack_name = f"{settings.first_name} {name} members"
    authority = CertificateAuthority(f"{name}-members", CertificateAuthorityArgs(stack_name=stack_name))
    # A joiner sends this name, and a donor refuses one with a space in it (MariaDB's wsrep_sst.cc).
    # It is long-lived: after it expires, disconnected members cannot rejoin until the next `up`.
    issued = authority.issue(
        f"{name}-members-certificate", common_name=f"{name}-members", as_long_as_itself=True
    )
    infra.other_ends.update(authority.ends)
    files = {
        "members.pem": pulumi.Output.concat(issued.certificate, issued.private_key),
        "members-authority.pem": authority.certificate,
    }
    return replace(
        clients_only,
        files={**clients_only.files, **files},
        oldest_id=authority.oldest_id,
        ends=issued.expires,
    )
