"""The WordPress part of `galera-swarm status`. `VIEW` checks whether the site answers on each server."""

from collections.abc import Sequence
from dataclasses import dataclass

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.status.view import View
from galera_swarm.workstation.terminal.layout import Table
from providers.ssh import Session
from providers.wordpress.replicas import page_fault


@dataclass(frozen=True, kw_only=True)
class SiteNow:
    """The site's status on one server; `fault` is why it does not answer."""

    server: str
    fault: str = ""


def site_ports(outputs: Outputs) -> dict[str, int]:
    """Return the site's port on each server; empty while WordPress is off."""
    endpoints = outputs.get("wordpress", {}).get("endpoints", ())
    return {endpoint["server"]: int(endpoint["port"]) for endpoint in endpoints}


def ask_site(session: Session, hostname: str, port: int) -> SiteNow:
    """Request the health page and the front page on the server itself."""
    return SiteNow(server=hostname, fault=page_fault(session, port))


def site_table(outputs: Outputs, sites: Sequence[SiteNow]) -> Table:
    """Return one line for each server."""
    table = Table("WORDPRESS", "STATE", "ADDRESS", wrapped="STATE")
    site = outputs["wordpress"]
    where = {
        endpoint["server"]: f"http://{endpoint['host']}:{int(endpoint['port'])}"
        for endpoint in site["endpoints"]
    }
    for now in sites:
        table.add_row(now.server, now.fault or "ok", site.get("url") or where.get(now.server, "-"))
    return table


def _brief(outputs: Outputs, sites: Sequence[SiteNow]) -> str:
    faults = [f"{site.server}: {site.fault}" for site in sites if site.fault]
    return "; ".join(
        [f"answers on {len(sites) - len(faults)} of {len(site_ports(outputs))} servers", *faults]
    )


VIEW = View(
    name="wordpress",
    title="WordPress",
    brief=_brief,
    service=lambda _: "wordpress",
    needs_database=True,
    places=site_ports,
    ask=lambda session, server, port, _: ask_site(session, server, port),
    silent=lambda server, _: SiteNow(server=server, fault="unreachable"),
    table=site_table,
    fails=lambda sites: any(site.fault for site in sites),
)
