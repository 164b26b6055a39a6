"""Checks of section `database`: the cluster and its option file."""

import re
from collections.abc import Iterator

from galera_swarm.settings import logs, my_cnf, provider_options
from galera_swarm.settings.checks import images
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.images import IMAGE, untagged
from galera_swarm.settings.flavors import FLAVORS
from galera_swarm.settings.model import member_names, member_services
from galera_swarm.settings.problems import Problem, show

#: Flavors whose real image was not available to the tests (docs/how-to/percona.md).
NOT_RUN = frozenset({"percona-xtradb-cluster"})

#: The upstream images on Red Hat's UBI start as `mysql`, but a member's first process must run as root.
_ON_UBI = re.compile(r"(docker\.io/)?(library/)?mariadb:[\w.\-]+-ubi\d*(@.*)?")

_CLUSTER_NAME = re.compile(r"[a-z]([a-z0-9\-]{0,30}[a-z0-9])?")


def not_run(context: Context) -> Iterator[Problem]:
    """Warn of a flavor that was never tested with its real image."""
    database = context.config.database
    if database.flavor in NOT_RUN:
        text = "has never been tested with its real image: try it before you rely on it"
        yield Problem(key="database.flavor", value=show(database.flavor), text=text, is_warning=True)


def sst_method(context: Context) -> Iterator[Problem]:
    """Require the flavor's only SST method that does not block the donor."""
    database = context.config.database
    if database.sst_method is not None and database.sst_method != database.of_flavor.sst_method:
        text = f"must be {database.of_flavor.sst_method} with database.flavor {database.flavor}"
        yield Problem(key="database.sstMethod", value=show(database.sst_method), text=text)


def image(context: Context) -> Iterator[Problem]:
    """Require a valid image reference and, as far as its name shows, the right flavor and version."""
    flavor, given = context.config.database.of_flavor, context.config.database.effective_image
    match = IMAGE.fullmatch(given)
    if match is None:
        text = f"must be an image reference, such as {flavor.image}"
        yield Problem(key="database.image", value=show(given), text=text)
        return
    for name, other in FLAVORS.items():
        if other is not flavor and match["repository"].split("/")[-1] == other.repository:
            text = f"is {other.title}: set database.flavor to {name}, or name an image of {flavor.title}"
            yield Problem(key="database.image", value=show(given), text=text)
            return
    tagged = re.match(r"(\d+)\.(\d+)", match["tag"] or "")
    version = (int(tagged[1]), int(tagged[2])) if tagged else flavor.oldest
    is_too_new = flavor.newest is not None and version > flavor.newest
    if match["repository"].endswith(flavor.repository) and (version < flavor.oldest or is_too_new):
        yield Problem(key="database.image", value=show(given), text=f"must be {flavor.versions}")
    release = images.version(given, flavor.repository)
    if release in flavor.without_galera:
        series = f"{release[0]}.{release[1]}"
        text = f"does not include Galera, so its members could not form a cluster; use a newer {series} image"
        yield Problem(key="database.image", value=show(given), text=text)
    if _ON_UBI.fullmatch(given):
        text = "does not start as root, which a member must: use the image without -ubi"
        yield Problem(key="database.image", value=show(given), text=text)
    if not match["tag"] and not match["digest"]:
        yield untagged("database.image", given, "members")


def members(context: Context) -> Iterator[Problem]:
    """Reject more members than servers."""
    chosen = context.config.database.members
    count = context.config.servers.count
    if chosen is not None and chosen > count:
        text = f"must be {count} or less, the number of servers (servers.count)"
        yield Problem(key="database.members", value=show(chosen), text=text)


def even(context: Context) -> Iterator[Problem]:
    """Warn of an even total number of members, including groups."""
    config = context.config
    (_, _, first), *groups = member_services(config)
    total = len(first) + sum(len(servers) for _, _, servers in groups)
    if total % 2 or (config.database.members or 0) > config.servers.count:
        return
    text = "an even number of members loses its quorum when the network splits in half"
    if groups:
        text = f"together with the {len(first)} of the first service, there are {total} members: {text}"
        yield Problem(key="database.groups", text=text, is_warning=True)
    else:
        key = "servers.count" if config.database.members is None else "database.members"
        yield Problem(key=key, value=show(total), text=text, is_warning=True)


def cluster_name(context: Context) -> Iterator[Problem]:
    """Require a name that is valid as a prefix of service names, within Galera's limit of 32 bytes."""
    given = context.config.database.cluster_name
    if not _CLUSTER_NAME.fullmatch(given):
        text = "must begin with a letter and hold a-z, 0-9 and dashes inside, 32 at most"
        yield Problem(key="database.clusterName", value=show(given), text=text)


def option_file(context: Context) -> Iterator[Problem]:
    """Require an option file that the server can parse, without options that galera-swarm sets."""
    database = context.config.database
    flavor, tls = database.of_flavor, database.tls
    owned = {
        **flavor.owned,
        **logs.owned(database),
        **(my_cnf.OWNED_WITH_CLIENT_ADDRESS if context.config.load_balancer.client_address else {}),
        **(my_cnf.OWNED_WITH_ONE_WRITER if context.config.is_single_writer else {}),
        **(my_cnf.OWNED_WITH_TLS if tls.clients != "none" else {}),
        **(my_cnf.OWNED_WITH_MEMBERS_TLS if tls.members != "none" else {}),
    }
    yield from my_cnf.faults(database.my_cnf, user_wsrep=flavor.user_wsrep, more=owned)
    yield from provider_options.faults(database.my_cnf)


def audit_log(context: Context) -> Iterator[Problem]:
    """Require MariaDB, since the audit plugin is specific to it."""
    database = context.config.database
    if database.audit_log and database.flavor != "mariadb":
        yield Problem(key="database.auditLog", text="needs database.flavor mariadb")


def absent(context: Context) -> Iterator[Problem]:
    """Require `database.absent` to name members, each once, and to leave at least one."""
    names = member_names(context.config)
    given = context.config.database.absent
    for index, name in enumerate(given):
        key = f"database.absent[{index}]"
        if name not in names:
            text = f"is not a member; remove it, or name one of {', '.join(names)}"
            yield Problem(key=key, value=show(name), text=text)
        elif name in given[:index]:
            yield Problem(key=key, value=show(name), text="is named twice")
    gone = set(given) & set(names)
    if len(gone) == len(names):
        text = "lists every member, so none is left to bootstrap the cluster"
        yield Problem(key="database.absent", value=show(given), text=text)
    elif len(gone) * 2 >= len(names):
        text = (
            "lists half of the members or more: the rest may bootstrap without a quorum of the old cluster,"
            " and transactions that only the absent members hold are lost"
        )
        yield Problem(key="database.absent", value=show(given), text=text, is_warning=True)


_MEMBERS = ("database.members", "servers.count")

CHECKS = (
    Check(reads=("database.flavor",), find=not_run),
    Check(reads=("database.flavor", "database.sstMethod"), find=sst_method),
    Check(reads=("database.image", "database.flavor"), find=image),
    Check(reads=_MEMBERS, find=members),
    Check(reads=("database.mode", "database.groups", *_MEMBERS), find=even),
    Check(reads=("database.clusterName",), find=cluster_name),
    Check(reads=("database.myCnf", "database.flavor", "database.tls"), find=option_file),
    Check(reads=("database.flavor",), find=audit_log),
    Check(reads=("database.absent", "database.clusterName", *_MEMBERS), find=absent),
)
