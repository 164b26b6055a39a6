"""Renders HAProxy's configuration. The text is deterministic, so unchanged settings restart nothing.

The writer port leads to the one database member that takes writes, and the reader port to all Synced ones,
or in a single-writer stack to the read-only ones.
The "site" is the optional WordPress. A "slot" is a server entry that gets its address at run time.
"""

import math
from dataclasses import dataclass

from components.load_balancer import client_address
from galera_swarm.settings.release_series import is_later

#: Ports inside the container. The published ones are configurable.
WRITER_PORT, READER_PORT, STATS_PORT, SITE_PORT = 6446, 6447, 8404, 8080
#: The writer port's second number, for containers whose image has no setting for the port. Never published.
USUAL_PORT = 3306
#: The first of the writer port's numbers that are published as `database.port` and as the groups' ports.
#: Swarm publishes each port of a container only once, and a published 3306 marks a member
#: (providers/galera/sql.py).
FIRST_DATABASE_PORT = 6500
#: The port on which each member reports whether it can serve clients.
HEALTH_PORT = 9200
#: Health check paths of a site replica: a page that needs the database, and a cheap static file.
#: A replica answers the first with its health page (services/wordpress/htaccess).
SITE_CHECK, FILE_CHECK = "/wp-login.php", "/wp-includes/images/blank.gif"
#: Server slots are provided for members or replicas in blocks of this size.
STEP = 8
#: The scripts that serve the statistics' front page, and that make clients wait for a writer.
MEMBERS_PAGE, AWAIT_WRITER = "/opt/galera-swarm/members.lua", "/opt/galera-swarm/writer.lua"
#: The script that finds the members.
DISCOVERY = "/opt/galera-swarm/discovery.lua"
#: The script that finds the members in the load balancer's own datacenter.
NEARBY = "/opt/galera-swarm/nearby.lua"
#: User of the statistics page.
STATS_USER = "admin"
#: The certificate and key of the statistics page.
STATS_IDENTITY = "/run/secrets/statistics.pem"
_RESOLVED = "resolvers swarm resolve-prefer ipv4 init-addr none"
#: Conditional, because a HAProxy built without the exporter would refuse to start.
_METRICS = """\
.if feature(PROMEX)
    http-request use-service prometheus-exporter if { path /metrics }
.endif
"""
#: For keepalived, without a password: 200 while a member is reachable.
_HEALTH = """\
    http-request return status 503 if { path /health } %s
    http-request return status 200 if { path /health }
"""
#: In a single-writer stack, the writer is not among the readers.
_NO_READER, _NO_WRITER = "{ nbsrv(reader) eq 0 }", "{ nbsrv(writer) eq 0 }"
#: A starting load balancer listens before it knows a member, and would close these clients' connections.
_AWAIT_READER = """\
    tcp-request inspect-delay 1s
    tcp-request content accept if { nbsrv(reader) gt 0 } or { date(),sub(proc.started) gt 2 } or WAIT_END
"""
#: For the writer's section, which gets the reader port's clients while no other member serves.
_READERS_STAY_READ_ONLY = """\
    tcp-response inspect-delay 15s
    tcp-response content accept unless { fe_name -m str reader }
    tcp-response content lua.make_read_only
    tcp-response content reject unless { var(txn.may_greet) -m bool }
"""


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


@dataclass(frozen=True, kw_only=True)
class BalancerPlan:
    """The inputs of the configuration.

    members_name: DNS name on the overlay network that holds the addresses of all members.
    members: their number. There are spare slots, so that a scale-up need not change the configuration.
    image: HAProxy's, as configured. reader_balance: as `loadBalancer.readerBalance`.
    wan: whether the members are in several datacenters. client_address: as `loadBalancer.clientAddress`.
    tolerant: `database.failureDetection` is not `fast`.
    idle_seconds: how long the members keep an idle connection, if configured.
    database_ports: `database.port` and the groups' ports in a single-writer stack; otherwise empty.
    """

    members_name: str
    members: int
    max_connections: int = 2000
    site: SitePlan | None = None
    image: str = ""
    reader_balance: str = "source"
    wan: bool = False
    client_address: bool = False
    tolerant: bool = False
    idle_seconds: int = 0
    database_ports: tuple[int, ...] = ()

    @property
    def is_single_writer(self) -> bool:
        return bool(self.database_ports)

    @property
    def database_targets(self) -> dict[int, int]:
        """Return each of `database_ports` by its number inside the container."""
        return dict(enumerate(self.database_ports, FIRST_DATABASE_PORT))


def configuration(plan: BalancerPlan) -> str:
    """Return the configuration without the statistics page, whose password makes it a secret."""
    parts = [_common(plan), _resolvers(), _member_names(plan), _writer(plan), _reader(plan)]
    return "\n".join(
        [*parts, *(_site(plan.site, plan.max_connections, _site_frontend(plan.image)) if plan.site else ())]
    )


def places(count: int) -> int:
    """Return the number of server slots for `count` members or replicas.

    There are three for each, since a restarted container has a new address while its old one is still cached.
    The number grows in steps, so that scaling from three to seven and back changes no load balancer.
    """
    return 3 * STEP * math.ceil(count / STEP)


def statistics_page(
    password: str, *, metrics: bool = False, health: bool = False, single_writer: bool = False
) -> str:
    """Return the statistics port: our page (services/load_balancer/members.lua), with HAProxy's own
    behind it.

    The port passes TLS on to the page. It also answers plain HTTP, since keepalived's check has no TLS, but
    never asks for the password there.
    metrics, health: also serve Prometheus and keepalived.
    Builds of HAProxy without Lua show only its own page.
    """
    monitor = _HEALTH % (f"{_NO_READER} {_NO_WRITER}" if single_writer else _NO_READER) if health else ""
    return f"""\
userlist statistics
    user {STATS_USER} insecure-password {password}

.if feature(LUA)
global
    lua-load {MEMBERS_PAGE}
.endif

frontend statistics
    bind :{STATS_PORT}
    timeout client 10s
    tcp-request inspect-delay 5s
    tcp-request content accept if {{ req.ssl_hello_type 1 }} or HTTP
    tcp-request content reject
    use_backend statistics-tls if {{ req.ssl_hello_type 1 }}
    default_backend statistics-plain

backend statistics-plain
    mode http
{monitor}    http-request redirect scheme https

backend statistics-tls
    server page abns@statistics

frontend statistics-page
    bind abns@statistics ssl crt {STATS_IDENTITY}
    mode http
    timeout client 10s
{monitor}    http-request auth realm galera-swarm unless {{ http_auth(statistics) }}
.if feature(LUA)
    http-request use-service lua.members if {{ path / }}
.endif
{_METRICS if metrics else ""}    stats enable
    stats uri /
    stats refresh 5s
    stats hide-version
"""


def _common(plan: BalancerPlan) -> str:
    """Return the sections that all proxies share.

    Idle connections live as long as in MariaDB (`wait_timeout`). A stop is short, because
    services/load_balancer/serve has let the sessions finish before.

    TCP keepalive closes the connections of a dead client after 45 s. A live client's kernel answers it.
    The SQL ports add `timeout client-fin`, since an idle pool does not notice that a member closed a session.
    """
    # A connection to a member that has just died is tried again elsewhere, half a second later.
    nearby = f"\n    lua-load {NEARBY}" if plan.wan else ""
    trust = f"\n    lua-load {client_address.AWAIT_TRUST}" if plan.client_address else ""
    # Never below MariaDB's default, since it also cuts a long query; HAProxy takes up to 24 days.
    hours = min(max(8, math.ceil(plan.idle_seconds / 3600)), 24 * 24)
    return f"""\
global
    log stdout format raw local0 notice
    maxconn {plan.max_connections}
    hard-stop-after 500ms
    set-var proc.started date()
    stats socket ipv4@127.0.0.1:9999 level admin
.if feature(LUA)
    lua-load {AWAIT_WRITER}
    lua-load {DISCOVERY}{nearby}{trust}
.endif

defaults
    log global
    mode tcp
    timeout connect 500ms
    timeout check 3s
    timeout queue 1s
    timeout client {hours}h
    timeout server {hours}h
    retries 6
    option redispatch 1
    option clitcpka
    clitcpka-idle 20s
    clitcpka-intvl 5s
    clitcpka-cnt 5
    option srvtcpka
"""


def _resolvers() -> str:
    """Return the section for Docker's embedded DNS.

    Removed addresses are held for a while: a stopping member leaves the DNS before it has handed over its
    clients, and only the health check decides whether it is up.
    """
    return """\
resolvers swarm
    nameserver embedded 127.0.0.11:53
    accepted_payload_size 8192
    resolve_retries 3
    timeout resolve 1s
    timeout retry 500ms
    hold valid 1s
    hold obsolete 30s
    hold nx 30s
    hold timeout 30s
    hold refused 30s
    hold other 30s
"""


def _member_names(plan: BalancerPlan) -> str:
    """Return a backend without clients, which resolves the members' name for discovery.lua."""
    return f"""\
.if feature(LUA)
backend member-names
    server-template name 1-{places(plan.members)} {plan.members_name}:3306 {_RESOLVED}
.endif
"""


def _writer(plan: BalancerPlan) -> str:
    """Return the section for the writer port.

    Members choose the writer (services/supervisor/rules.py): it answers 200, and the others 404, which
    keeps their open connections. Each check sends the member how many it has, because the next writer waits
    for their end. A member that cannot serve answers 503 or not at all, and its connections are closed. While
    there is no writer, new clients wait (services/load_balancer/writer.lua). Without Lua they wait only in
    HAProxy's first seconds, when every member counts as up until its first check.

    If Galera waits 5 s for an unreachable member, an unreachable writer keeps its connections that long too.
    """
    rules, header = client_address.additions(plan.client_address)
    delay = "" if rules else "    tcp-request inspect-delay 13s\n"
    failing = "fastinter 1s fall 4" if plan.wan or plan.tolerant else "fastinter 250ms fall 2"
    binds = "".join(f"\n    bind :{port}" for port in plan.database_targets)
    return f"""\
listen writer
    bind :{WRITER_PORT}
    bind :{USUAL_PORT}{binds}
    timeout client-fin 100ms
{rules}.if feature(LUA)
{delay}    tcp-request content lua.await_writer
{_READERS_STAY_READ_ONLY if plan.is_single_writer else ""}.else
    tcp-request inspect-delay 1s
    tcp-request content accept if {{ nbsrv(writer) eq 1 }} or {{ date(),sub(proc.started) gt 2 }} or WAIT_END
.endif
    balance first
    option httpchk
    http-check send meth GET uri /writer ver HTTP/1.1 hdr Host load-balancer{header}
    http-check send-state
    http-check disable-on-404
{_members(plan, f"inter 500ms {failing} rise 1")}
"""


def _reader(plan: BalancerPlan) -> str:
    """Return the proxy for readers.

    A consistent hash moves only the clients of a member that leaves or returns. In a single-writer stack the
    writer answers `/reader` with 404, and soon with 410, which cuts those that it still has. It gets the
    readers only while no other member serves, and they then pass the writer section's rules too.
    """
    balance = "source\n    hash-type consistent" if plan.reader_balance == "source" else "leastconn"
    rules, header = client_address.additions(plan.client_address)
    # Not for the images that earlier releases chose, since another configuration restarts running stacks.
    if not rules and (plan.is_single_writer or is_later(plan.image, "haproxy:3.1.99")):
        rules = _AWAIT_READER
    if plan.is_single_writer:
        rules += "    use_backend writer if { nbsrv(reader) eq 0 }\n"
    path = "/reader" if plan.is_single_writer else "/"
    pace = f"inter 1s fastinter 300ms fall {3 if plan.wan or plan.tolerant else 2} rise 1"
    return f"""\
listen reader
    bind :{READER_PORT}
    timeout client-fin 100ms
{rules}    balance {balance}
    option httpchk
    http-check send meth GET uri {path} ver HTTP/1.1 hdr Host load-balancer{header}
    http-check disable-on-404
{_members(plan, pace, _nearby_first(plan) if plan.wan else "")}
"""


def _nearby_first(plan: BalancerPlan) -> str:
    """Return the text that makes each slot a backup, with a twin that is enabled for a nearby member."""
    twins = (
        f"server nearby{slot} 0.0.0.0:3306 track member{slot} on-marked-down shutdown-sessions disabled"
        for slot in range(1, places(plan.members) + 1)
    )
    return "\n    ".join([" backup", "option allbackups", *twins])


def _members(plan: BalancerPlan, pace: str, with_lua: str = "") -> str:
    """Return the slots, which discovery.lua fills, or DNS without Lua. pace: the health checks' timing."""
    slots = f"server-template member 1-{places(plan.members)}"
    checked = (
        f"check port {HEALTH_PORT} {pace} observe layer4 error-limit 2 on-error fastinter"
        " on-marked-down shutdown-sessions"
    )
    return f"""\
.if feature(LUA)
    {slots} 0.0.0.0:3306 {checked} disabled{with_lua}
.else
    {slots} {plan.members_name}:3306 {checked} {_RESOLVED}
.endif"""


def _site_frontend(image: str) -> str:
    """Return the name of the site's frontend.

    From 3.3 on HAProxy refuses a frontend that is named like a backend.

    Earlier releases keep the name that running stacks have, since another configuration restarts them.
    """
    return "site" if is_later("haproxy:3.3", image) else "site-visitors"


def _site(site: SitePlan, max_connections: int, name: str) -> list[str]:
    """Return the site's frontend and backends.

    If one replica has the uploads, it gets every request while it is up, because plugins also write files
    there during a page view. Only page views move to another replica when it loses the database. Visitors get
    at most half of the connections, which leaves the rest for SQL, on which the replicas themselves depend.
    """
    only_files = "!{ method GET HEAD OPTIONS } || { path_beg /wp-admin/ /wp-content/uploads/ }"
    chosen = f"\n    use_backend site-files if {only_files}" if site.files_name else ""
    replicas = _replicas("replica", site.replicas_name, site.replicas)
    frontend = f"""\
frontend {name}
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
        return [frontend, _site_backend("site", SITE_CHECK, [replicas])]
    files = _replicas("files", site.files_name, 1)
    # Unlike with backup servers, a request that fails to connect goes to the next replica at once.
    pages = _site_backend("site", SITE_CHECK, [files, replicas], balance="first")
    # A replica that cannot serve even a static file is dead, so its sessions are closed. A replica that
    # is only waiting for the database is not: its requests may still be answered.
    servers = [f"{files} on-marked-down shutdown-sessions", f"{replicas} backup"]
    return [frontend, pages, _site_backend("site-files", FILE_CHECK, servers)]


def _site_backend(name: str, check: str, servers: list[str], balance: str = "leastconn") -> str:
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
        f" observe layer4 error-limit 2 on-error fastinter {_RESOLVED}"
    )
