"""The stack's private CA, and the certificates that it issues to services."""

from collections.abc import Sequence
from dataclasses import dataclass

import pulumi

from providers.pki import Authority, AuthorityArgs, Certificate, CertificateArgs, parted

#: The maximum length of an X.509 common name.
_LONGEST_NAME = 64


@dataclass(frozen=True, kw_only=True)
class CertificateAuthorityArgs:
    """The CA's settings. stack_name: appears in the issuer, to distinguish the CAs of several stacks."""

    stack_name: str


class CertificateAuthority(pulumi.ComponentResource):
    """The stack's CA. `Infrastructure.authority` creates it when the first service needs a certificate."""

    certificate: pulumi.Output[str]
    """The CA certificate to trust, as PEM. Holds two certificates during a key rotation."""
    signer: pulumi.Output[str]
    """The CA certificate that currently signs, as PEM."""
    oldest_id: pulumi.Output[str]
    """Changes when a rotation drops the old key."""
    clients: dict[str, pulumi.Output[str]]
    """The expiry of each client-only certificate by name, in ISO 8601."""
    ends: dict[str, pulumi.Output[str]]
    """The expiry of every certificate by name, in ISO 8601."""

    def __init__(
        self, name: str, args: CertificateAuthorityArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("galera-swarm:pki:CertificateAuthority", name, None, opts)
        self._authority = Authority(
            name,
            AuthorityArgs(common_name=f"galera-swarm {args.stack_name}"[:_LONGEST_NAME]),
            pulumi.ResourceOptions(parent=self),
        )
        self.certificate, self.clients = self._authority.certificate, {}
        self.signer = self.certificate.apply(lambda trusted: parted(trusted)[0])
        self.oldest_id = pulumi.Output.all(self._authority.oldest_id, self._authority.authority_id).apply(
            lambda ids: str(ids[0] or ids[1])
        )
        self.ends = {name: self._authority.expires}
        self.register_outputs({"certificate": self.certificate})

    def issue(
        self,
        name: str,
        *,
        common_name: str,
        dns_names: Sequence[pulumi.Input[str]] = (),
        addresses: pulumi.Input[Sequence[pulumi.Input[str]]] = (),
        usages: Sequence[str] = ("server", "client"),
        as_long_as_itself: bool = False,
        opts: pulumi.ResourceOptions | None = None,
    ) -> Certificate:
        """Issue a certificate with its own key.

        `opts` sets its parent. Renewal changes certificate and key, and so restarts services that mount them
        as files.
        as_long_as_itself: give it the CA's lifetime and renewal period.
        """
        valid_days, renew_days = CertificateArgs.valid_days, CertificateArgs.renew_days
        if as_long_as_itself:
            valid_days, renew_days = AuthorityArgs.valid_days, AuthorityArgs.renew_days
        issued = Certificate(
            name,
            CertificateArgs(
                authority_id=self._authority.authority_id,
                authority_certificate=self._authority.certificate,
                authority_key=self._authority.private_key,
                common_name=common_name,
                dns_names=dns_names,
                addresses=addresses,
                usages=usages,
                valid_days=valid_days,
                renew_days=renew_days,
            ),
            opts,
        )
        self.ends[name] = issued.expires
        if "server" not in usages:
            self.clients[name] = issued.expires
        return issued

    def issue_for_https(
        self,
        service: str,
        parent: pulumi.Resource,
        *,
        dns_names: Sequence[str] = (),
        addresses: pulumi.Input[Sequence[pulumi.Input[str]]] = (),
    ) -> pulumi.Output[str]:
        """Return the certificate and key of a service that takes a password over HTTPS, in one secret PEM.

        It is valid for the service's name too. It lasts as long as the CA, because neither restic nor
        Prometheus can accept an expired one, and backups and alerts must not stop for lack of an `up`.
        """
        issued = self.issue(
            f"{service}-https",
            common_name=service,
            dns_names=[*dict.fromkeys([service, *dns_names])],
            addresses=addresses,
            usages=["server"],
            as_long_as_itself=True,
            opts=pulumi.ResourceOptions(parent=parent),
        )
        return pulumi.Output.concat(issued.certificate, issued.private_key)
