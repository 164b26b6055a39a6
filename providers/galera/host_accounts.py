"""Stops `up` before load balancers that hide their clients' addresses take over the members' port.

The members then see every client of that port at an address of the overlay network.
"""

import fnmatch
import re
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from ipaddress import IPv4Address, IPv4Network
from itertools import islice
from typing import Any

from galera_swarm.services.agent_common.masking import printable
from providers.galera.errors import GaleraError
from providers.galera.local_tables import run_query, values_of
from providers.galera.upgrade_path import UNTOUCHED

_QUERY = "SET wsrep_sync_wait = 0; SELECT User, Host FROM mysql.user LIMIT 1000000;"
#: Docker assigns the lowest addresses of a subnet first.
_ADDRESSES_TRIED = 1024


def require_no_host_accounts(props: Mapping[str, Any]) -> None:
    """Raise GaleraError if the inputs of a `TriedConfiguration` would lock an account out.

    A cluster that does not answer is not held up, since this run may be its repair.
    """
    members = [member for member in props["members"] if member["member"] not in (props.get("absent") or ())]
    with ThreadPoolExecutor(max_workers=16) as pool:
        answers = list(pool.map(lambda member: run_query(member, _QUERY), members))
    rows = [values_of(line) for done in answers if done and done.ok for line in done.stdout.split("\n")]
    accounts = {(row[0], row[1]) for row in (*rows, *(props.get("accounts") or ())) if len(row) == 2}
    network = IPv4Network(props["proxied_from"])
    if locked := sorted(f"{user}@{host}" for user, host in accounts if is_locked_out(host, network)):
        message = (
            "the load balancers would take over database.port, and the members would see its clients at"
            f" addresses in {network}, which these accounts do not match: {', '.join(locked)}; {UNTOUCHED}."
            " Set loadBalancer.clientAddress: true (MariaDB only) to pass the clients' addresses on, or"
            " database.writers: all to leave the port with the members"
        )
        raise GaleraError(printable(message))


def is_locked_out(host: str, network: IPv4Network) -> bool:
    """Return whether an account's host admits remote clients, but none from this network.

    Host names never match, and a role has no host.
    """
    if not re.fullmatch(r"[0-9.%_/]+", host):
        return False
    addresses = [IPv4Address("127.0.0.1"), *islice(network.hosts(), _ADDRESSES_TRIED)]
    if "/" not in host:
        return not fnmatch.filter(map(str, addresses), host.replace("%", "*").replace("_", "?"))
    try:
        admitted = IPv4Network(host)
    except ValueError:  # it matches nobody now either
        return False
    return not any(address in admitted for address in addresses)
