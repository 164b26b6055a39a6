"""The resource `VirtualGuest`: a SoftLayer server, ordered once and found by its name and ownership tag."""

import dataclasses
from collections.abc import Sequence
from typing import Any

import pulumi

from providers.softlayer.guest_inputs import DEFAULT_PROVISION_TIMEOUT_MINUTES
from providers.softlayer.guest_provider import UNJUDGED, VirtualGuestProvider

_OUTPUTS = (
    "guest_id",
    "public_ip",
    "private_ip",
    "fqdn",
    "datacenter_name",
    "status",
    "account_id",
    "order_id",
    "hourly_fee",
    "monthly_fee",
)


@dataclasses.dataclass(frozen=True, kw_only=True)
class VirtualGuestArgs:
    """A guest's declaration.

    The size is a `flavor`, or `cpus` and `memory_mb` (a multiple of 1024). The operating system is an
    `os_code` or an `image_id` (global identifier). `disks` are in GB, boot disk first. `nic_speed` is in
    Mbps, for both interfaces. `spread_group` names the group of `placement_group_id` if this stack creates
    it. `security_group_id` applies to the public interface. `fallback_datacenters` are tried in order if
    `datacenter` is full. `mark` is the stack's ownership tag. `user_data` must allow comments (a shell script
    or cloud-config), since the mark becomes its last line.
    """

    endpoint: pulumi.Input[str]
    hostname: pulumi.Input[str]
    domain: pulumi.Input[str]
    datacenter: pulumi.Input[str]
    mark: pulumi.Input[str]
    cpus: pulumi.Input[int] | None = None
    memory_mb: pulumi.Input[int] | None = None
    flavor: pulumi.Input[str] | None = None
    os_code: pulumi.Input[str] | None = None
    image_id: pulumi.Input[str] | None = None
    hourly: pulumi.Input[bool] = True
    local_disk: pulumi.Input[bool] = False
    disks: pulumi.Input[Sequence[pulumi.Input[int]]] = (25,)
    nic_speed: pulumi.Input[int] = 1000
    private_only: pulumi.Input[bool] = False
    public_vlan_id: pulumi.Input[int] | None = None
    private_vlan_id: pulumi.Input[int] | None = None
    public_subnet_id: pulumi.Input[int] | None = None
    private_subnet_id: pulumi.Input[int] | None = None
    ssh_key_ids: pulumi.Input[Sequence[pulumi.Input[int]]] = ()
    tags: pulumi.Input[Sequence[pulumi.Input[str]]] = ()
    notes: pulumi.Input[str] = ""
    user_data: pulumi.Input[str] = ""
    placement_group_id: pulumi.Input[int] | None = None
    spread_group: pulumi.Input[str] | None = None
    security_group_id: pulumi.Input[int] | None = None
    post_install_uri: pulumi.Input[str] | None = None
    dedicated: pulumi.Input[bool] = False
    dedicated_host_id: pulumi.Input[int] | None = None
    transient: pulumi.Input[bool] = False
    fallback_datacenters: pulumi.Input[Sequence[pulumi.Input[str]]] = ()
    provision_timeout_minutes: pulumi.Input[int] = DEFAULT_PROVISION_TIMEOUT_MINUTES


class VirtualGuest(pulumi.dynamic.Resource, module="softlayer", name="VirtualGuest"):
    """A virtual guest; its outputs are known once it is provisioned and has its addresses."""

    guest_id: pulumi.Output[int]
    public_ip: pulumi.Output[str]
    private_ip: pulumi.Output[str]
    fqdn: pulumi.Output[str]
    datacenter_name: pulumi.Output[str]
    status: pulumi.Output[str]
    account_id: pulumi.Output[int | None]
    order_id: pulumi.Output[int | None]
    hourly_fee: pulumi.Output[str | None]
    monthly_fee: pulumi.Output[str | None]

    def __init__(
        self,
        name: str,
        args: VirtualGuestArgs,
        opts: pulumi.ResourceOptions | None = None,
        *,
        unjudged: pulumi.Input[bool] | None = None,
    ) -> None:
        """Declare a guest; see VirtualGuestArgs.

        unjudged: true if a targeted run skips the topology guard, which has therefore not checked this
        declaration. An existing guest is then not changed. Not stored.
        """
        # Names are unique, also when the user forces a replacement that no diff has planned.
        first = pulumi.ResourceOptions(delete_before_replace=True)
        super().__init__(
            VirtualGuestProvider(),
            name,
            {**_props(args), UNJUDGED: unjudged},
            pulumi.ResourceOptions.merge(opts, first),
        )


def _props(args: VirtualGuestArgs) -> dict[str, Any]:
    """Return the declaration as properties, with None for each output so that it becomes an attribute."""
    declared = {field.name: getattr(args, field.name) for field in dataclasses.fields(args)}
    plain = {field: list(value) if isinstance(value, tuple) else value for field, value in declared.items()}
    return {**plain, **dict.fromkeys(_OUTPUTS)}
