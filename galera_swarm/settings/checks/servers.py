"""Checks of section `servers`: names, datacenters and operating systems that the cloud accepts.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
`context.running` is {} for a new stack. The "ownership tag" is the comment by which a stack marks its
servers' user data.
"""

import re
from collections.abc import Iterator
from uuid import UUID

from pydantic.alias_generators import to_camel

from galera_swarm.settings import catalogue
from galera_swarm.settings.checks import names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.existing import for_ordered_servers
from galera_swarm.settings.model.servers import ServerOverride, Servers
from galera_swarm.settings.problems import Problem, join, show

#: The most guests in one placement group.
PLACEMENT_GROUP_GUESTS = 5

_DATACENTER = re.compile(r"[a-z]{3}\d{2}")
_OS_CODE = re.compile(r"[A-Z0-9]+_[A-Z0-9.\-]+(_[A-Z0-9.\-]+)?")
_TAG = re.compile(r"[A-Za-z0-9_:.\- ]{1,64}")
_CONTROL = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f]")
#: cloud-init recognises a format only by the very beginning.
_HIDDEN_FORMAT = re.compile(r"[^\s#]+#(!|cloud-|include)")
_MARK = re.compile(r"# galera-swarm mark: ")

Group = tuple[str, Servers | ServerOverride]


def declared(servers: Servers) -> Iterator[Group]:
    """Yield the common settings and each server's overrides, each with its key prefix."""
    yield "servers", servers
    for name, override in servers.overrides.items():
        yield join(("servers", "overrides", name)), override


def hostnames(context: Context) -> Iterator[Problem]:
    """Require a prefix that gives valid host names."""
    servers = context.config.servers
    prefix = servers.hostname_prefix
    fault = names.label_fault(prefix)
    if prefix.isdigit():
        fault = None
    if fault is None and len(servers.names[-1]) > 63:
        fault = "makes host names longer than 63 characters"
    if fault is not None:
        yield Problem(key="servers.hostnamePrefix", value=show(prefix), text=fault)


def domain(context: Context) -> Iterator[Problem]:
    """Require a domain that the cloud accepts."""
    servers = context.config.servers
    if not servers.domain:
        return
    fault = names.domain_fault(servers.domain)
    if fault is None and len(f"{servers.names[-1]}.{servers.domain}") > 253:
        fault = "makes full names longer than 253 characters"
    if fault is not None:
        yield Problem(key="servers.domain", value=show(servers.domain), text=fault)


def place(context: Context) -> Iterator[Problem]:
    """Require exactly one of `datacenter` and `datacenters`."""
    servers = context.config.servers
    if servers.datacenter and servers.datacenters:
        text = "cannot be combined with servers.datacenters; keep one of the two"
        yield Problem(key="servers.datacenter", value=show(servers.datacenter), text=text)
    if not servers.datacenter and not servers.datacenters:
        yield Problem(
            key="servers.datacenter", text="is required: a datacenter such as tor01 (or servers.datacenters)"
        )


def datacenters(context: Context) -> Iterator[Problem]:
    """Check every datacenter name."""
    servers = context.config.servers
    for index, name in enumerate(servers.datacenters):
        yield from datacenter_problems(f"servers.datacenters[{index}]", name)
    for above, group in declared(servers):
        if group.datacenter is not None and (group.datacenter or above != "servers"):
            yield from datacenter_problems(f"{above}.datacenter", group.datacenter)


def datacenter_problems(key: str, name: str) -> Iterator[Problem]:
    """Reject a malformed or closed datacenter, and warn of an unknown or closing one."""
    near = "" if name in catalogue.DATACENTERS else names.nearest(name.lower(), catalogue.DATACENTERS)
    if name in catalogue.CLOSED_DATACENTERS:
        yield Problem(key=key, value=show(name), text="is closed; choose another datacenter")
    elif name in catalogue.CLOSING_DATACENTERS:
        last_order, end = catalogue.CLOSING_DATACENTERS[name]
        text = f"takes no orders from {last_order} on, and closes on {end}; move to another datacenter"
        yield Problem(key=key, value=show(name), text=text, is_warning=True)
    elif not _DATACENTER.fullmatch(name):
        text = f"must be the short name of a datacenter, such as tor01{near}"
        yield Problem(key=key, value=show(name), text=text)
    elif name not in catalogue.DATACENTERS:
        text = f"is not a known datacenter; the cloud will decide{near}"
        yield Problem(key=key, value=show(name), text=text, is_warning=True)


def systems(context: Context) -> Iterator[Problem]:
    """Require a supported operating system or an image's UUID, but not both."""
    for above, group in declared(context.config.servers):
        if group.os is not None and group.image is not None:
            text = f"cannot be combined with {above}.image; keep one of the two"
            yield Problem(key=f"{above}.os", value=show(group.os), text=text)
        if group.os is not None:
            yield from _system(f"{above}.os", group.os)
            yield from _sold(context, f"{above}.os", group.os)
        if group.image is not None and not _is_uuid(group.image):
            text = "must be the global identifier (UUID) of an image: slcli image list"
            yield Problem(key=f"{above}.image", value=show(group.image), text=text)


def _system(key: str, code: str) -> Iterator[Problem]:
    if not _OS_CODE.fullmatch(code):
        yield Problem(
            key=key, value=show(code), text="must have the form PRODUCT_VERSION_BITS, such as DEBIAN_12_64"
        )
    elif code.split("_")[0] not in catalogue.PREPARED_PRODUCTS:
        known = ", ".join(sorted(catalogue.PREPARED_PRODUCTS))
        text = f"is not supported by host preparation, which supports {known}"
        yield Problem(key=key, value=show(code), text=text)


def _sold(context: Context, key: str, code: str) -> Iterator[Problem]:
    """Reject a system that is no longer sold. A running stack keeps its servers, and gets only a warning."""
    product, _, rest = code.partition("_")
    release = f"{product}_{rest.partition('_')[0]}"
    until = catalogue.SOLD_UNTIL.get(release)
    if until is None or context.config.cloud.is_on_this_machine:
        return
    instead = catalogue.SUCCESSORS[product]
    if context.today <= until:
        if context.today > (maybe := catalogue.MAYBE_SOLD_UNTIL.get(release, until)):
            text = (
                f"may not have been sold since {maybe}, so an order or a replacement can fail: use {instead}"
            )
            yield Problem(key=key, value=show(code), text=text, is_warning=True)
        return
    text = f"was sold until {until} and can no longer be ordered: use {instead}"
    is_new = context.running is not None and not context.running
    yield Problem(key=key, value=show(code), text=text, is_warning=not is_new)


def _is_uuid(text: str) -> bool:
    try:
        UUID(text)
    except ValueError:
        return False
    return True


def placement_group(context: Context) -> Iterator[Problem]:
    """Reject more servers than a placement group holds."""
    servers = context.config.servers
    groups: dict[int, int] = {}
    for server in servers.expanded:
        if server.placement_group is not None:
            groups[server.placement_group] = groups.get(server.placement_group, 0) + 1
    for group, count in groups.items():
        if count > PLACEMENT_GROUP_GUESTS:
            text = f"would hold {count} servers; a placement group takes {PLACEMENT_GROUP_GUESTS}"
            yield Problem(key="servers.placementGroup", value=show(group), text=text)


def one_place(context: Context) -> Iterator[Problem]:
    """Reject a VLAN, placement group or dedicated host that is used in several datacenters."""
    servers = context.config.servers
    for key in ("public_vlan", "private_vlan", "placement_group", "dedicated_host"):
        places: dict[int, set[str]] = {}
        for server in servers.expanded:
            number = getattr(server, key)
            if number is not None:
                places.setdefault(number, set()).add(server.datacenter)
        for number, datacenters_of in places.items():
            if len(datacenters_of) > 1:
                text = (
                    f"is used in {', '.join(sorted(datacenters_of))}, but is limited to one datacenter; give"
                    " each server its own in servers.overrides"
                )
                yield Problem(key=f"servers.{to_camel(key)}", value=show(number), text=text)


def private_only(context: Context) -> Iterator[Problem]:
    """Reject settings of a missing public interface, and warn a new stack that it lacks internet access."""
    servers = context.config.servers
    if not servers.private_only:
        return
    for above, group in declared(servers):
        if group.public_vlan is not None:
            text = "cannot be used, since servers.privateOnly leaves out the public interface"
            yield Problem(key=f"{above}.publicVlan", value=show(group.public_vlan), text=text)
    if servers.security_group:
        text = "filters public interfaces, and servers.privateOnly leaves them out; set host.trustedSubnets"
        yield Problem(key="servers.securityGroup", value=show(True), text=text)
    if context.running == {}:
        text = (
            "leaves the servers without internet access: they are billed, but cannot be prepared unless a"
            " gateway of yours leads to their package sources and image registries"
        )
        yield Problem(key="servers.privateOnly", value=show(True), text=text, is_warning=True)


def tags(context: Context) -> Iterator[Problem]:
    """Require tags that survive the API's comma-separated format."""
    for above, group in declared(context.config.servers):
        for index, tag in enumerate(group.tags or ()):
            if not _TAG.fullmatch(tag) or tag != tag.strip():
                text = "may hold letters, digits, spaces inside, and any of _ : . - (64 characters at most)"
                yield Problem(key=f"{above}.tags[{index}]", value=show(tag), text=text)


def post_install(context: Context) -> Iterator[Problem]:
    """Require an HTTPS URL: the cloud downloads other scripts, but does not run them."""
    for above, group in declared(context.config.servers):
        uri = group.post_install_uri
        if uri is not None and not re.fullmatch(r"https://[^\s/]+/?\S*", uri):
            text = "must be an https URL; the cloud does not run a script from anywhere else"
            yield Problem(key=f"{above}.postInstallUri", value=show(uri), text=text)


def texts(context: Context) -> Iterator[Problem]:
    """Require texts that XML-RPC can carry, and user data to which the ownership tag can be appended."""
    for above, group in declared(context.config.servers):
        for key, value in (("notes", group.notes), ("userData", group.user_data)):
            if value is not None and _CONTROL.search(value):
                yield Problem(
                    key=f"{above}.{key}", text="holds a control character, which the API cannot carry"
                )
        user_data = group.user_data or ""
        if user_data.lstrip()[:1] in ("{", "["):
            text = (
                "must not be JSON, because the stack appends its ownership tag as a comment; use YAML"
                " (cloud-init)"
            )
            yield Problem(key=f"{above}.userData", text=text)
        if _HIDDEN_FORMAT.match(user_data):
            text = (
                "has characters before its first #, so it would not run: remove them, or save its file as"
                " UTF-8 and set the key again"
            )
            yield Problem(key=f"{above}.userData", text=text)
        if _MARK.match(user_data.rpartition("\n")[2]):
            text = "must not end in an ownership tag: galera-swarm writes that line"
            yield Problem(key=f"{above}.userData", text=text)


def overrides(context: Context) -> Iterator[Problem]:
    """Reject overrides for servers that do not exist."""
    servers = context.config.servers
    for name in servers.overrides:
        if name not in servers.names:
            text = f"there is no such server; the servers are {servers.names[0]} to {servers.names[-1]}"
            yield Problem(key=join(("servers", "overrides", name)), text=text)


CHECKS = (
    Check(reads=("servers.domain",), find=domain),
    *for_ordered_servers(
        Check(reads=("servers.hostnamePrefix",), find=hostnames),
        Check(reads=("servers.datacenter", "servers.datacenters"), find=place),
        Check(reads=(), find=datacenters),
        Check(reads=(), find=systems),
        Check(reads=("servers.placementGroup", "servers.count"), find=placement_group),
        Check(reads=("servers.datacenter", "servers.datacenters", "servers.count"), find=one_place),
        Check(reads=("servers.privateOnly",), find=private_only),
        Check(reads=(), find=tags),
        Check(reads=(), find=post_install),
        Check(reads=(), find=texts),
        Check(reads=("servers.count", "servers.hostnamePrefix"), find=overrides),
    ),
)
