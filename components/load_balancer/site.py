"""The sections of HAProxy's configuration for a web site, which is the optional WordPress."""

from dataclasses import dataclass

from components.load_balancer.slots import RESOLVED, places
from galera_swarm.settings.release_series import is_later

#: The port inside the container.
SITE_PORT = 8080
#: Health check paths of a site replica: a page that needs the database, and a cheap static file.
#: A replica answers the first with its health page (services/wordpress/htaccess).
SITE_CHECK, FILE_CHECK = "/wp-login.php", "/wp-includes/images/blank.gif"


@dataclass(frozen=True, kw_only=True)
class SitePlan:
    """A web site behind the load balancer.

    files_name: DNS name of the one replica that keeps uploaded files; None if every replica reaches them.
    replicas_name: DNS name on the overlay network with the addresses of all other replicas.
    replicas: the number of all replicas.
    """

    replicas_name: str
    replicas: int
    files_name: str | None = None


def _frontend_name(image: str) -> str:
    """Return the name of the site's frontend.

    From 3.3 on HAProxy refuses a frontend that is named like a backend.

    Earlier releases keep the name that running stacks have, since another configuration restarts them.
    """
    return "site" if is_later("haproxy:3.3", image) else "site-visitors"


def site_sections(site: SitePlan, max_connections: int, image: str) -> list[str]:
    """Return the site's frontend and backends.

    If one replica has the uploads, it gets every request while it is up, because plugins also write files
    there during a page view. Only page views move to another replica when it loses the database. Visitors get
    at most half of the connections, which leaves the rest for SQL, on which the replicas themselves depend.
    """
    only_files = "!{ method GET HEAD OPTIONS } || { path_beg /wp-admin/ /wp-content/uploads/ }"
    chosen = f"\n    use_backend site-files if {only_files}" if site.files_name else ""
    replicas = _replicas("replica", site.replicas_name, site.replicas)
    frontend = f"""\
frontend {_frontend_name(image)}
    bind :{SITE_PORT}
    mode http
    maxconn {max(1, max_connections // 2)}
    timeout client 1m
    timeout http-request 10s
    timeout http-keep-alive 5s
    option forwardfor{chosen}
    default_backend site
"""
    if not site.files_name:
        return [frontend, _backend("site", SITE_CHECK, [replicas])]
    files = _replicas("files", site.files_name, 1)
    # Unlike with backup servers, a request that fails to connect goes to the next replica at once.
    pages = _backend("site", SITE_CHECK, [files, replicas], balance="first")
    # A replica that cannot serve even a static file is dead, so its sessions are closed. A replica that
    # is only waiting for the database is not: its requests may still be answered.
    servers = [f"{files} on-marked-down shutdown-sessions", f"{replicas} backup"]
    return [frontend, pages, _backend("site-files", FILE_CHECK, servers)]


def _backend(name: str, check: str, servers: list[str], balance: str = "leastconn") -> str:
    """Return a site backend. Only requests that failed to connect are retried on another replica."""
    lines = "\n".join(f"    {server}" for server in servers)
    return f"""\
backend {name}
    mode http
    balance {balance}
    timeout server 2m
    retry-on conn-failure
    option httpchk
    http-check send meth GET uri {check} ver HTTP/1.1 hdr Host load-balancer
    http-check expect rstatus ^[23]
{lines}
"""


def _replicas(name: str, dns_name: str, count: int) -> str:
    return (
        f"server-template {name} 1-{places(count)} {dns_name}:80 check inter 3s fastinter 1s fall 2 rise 1"
        f" observe layer4 error-limit 2 on-error fastinter {RESOLVED}"
    )
