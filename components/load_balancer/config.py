"""Renders HAProxy's configuration. The text is deterministic, so unchanged settings restart nothing.

The writer port leads to the one database member that takes writes, and the reader port to all Synced ones,
or in a single-writer stack to the read-only ones.
"""

import math
from dataclasses import dataclass

from components.load_balancer import client_address
from components.load_balancer.credential import DIGEST
from components.load_balancer.site import SitePlan, site_sections
from components.load_balancer.slots import RESOLVED, places
from galera_swarm.settings.release_series import is_later

#: Ports inside the container. The published ones are configurable.
WRITER_PORT, READER_PORT = 6446, 6447
#: The writer port's second number, for containers whose image has no setting for the port. Never published.
USUAL_PORT = 3306
#: The first of the writer port's numbers that are published as `database.port` and as the groups' ports.
#: Swarm publishes each port of a container only once, and a published 3306 marks a member
#: (providers/galera/sql.py).
FIRST_DATABASE_PORT = 6500
#: The port on which each member reports whether it can serve clients.
HEALTH_PORT = 9200
#: The script that makes clients wait for a writer.
AWAIT_WRITER = "/opt/galera-swarm/writer.lua"
#: The script that finds the members.
DISCOVERY = "/opt/galera-swarm/discovery.lua"
#: The script that finds the members in the load balancer's own datacenter.
NEARBY = "/opt/galera-swarm/nearby.lua"
#: A starting load balancer listens before it knows a member, and would close these clients' connections.
_AWAIT_READER = """\
    tcp-request inspect-delay 1s
    tcp-request content accept if { nbsrv(reader) gt 0 } or { date(),sub(proc.started) gt 2 } or WAIT_END
"""
#: For the writer's section, which gets the reader port's clients while no other member serves.
_READERS_STAY_READ_ONLY = f"""\
    tcp-response inspect-delay 15s
    tcp-response content accept unless {{ fe_name -m str reader }}
    tcp-response content set-var(txn.digest) {DIGEST}
    tcp-response content lua.make_read_only
    tcp-response content reject unless {{ var(txn.may_greet) -m bool }}
"""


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
    def needs_credential(self) -> bool:
        return self.client_address or self.is_single_writer

    @property
    def database_targets(self) -> dict[int, int]:
        """Return each of `database_ports` by its number inside the container."""
        return dict(enumerate(self.database_ports, FIRST_DATABASE_PORT))


def configuration(plan: BalancerPlan) -> str:
    """Return the configuration without the statistics page, whose password makes it a secret."""
    parts = [_common(plan), _resolvers(), _member_names(plan), _writer(plan), _reader(plan)]
    if plan.site:
        parts += site_sections(plan.site, plan.max_connections, plan.image)
    return "\n".join(parts)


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
    server-template name 1-{places(plan.members)} {plan.members_name}:3306 {RESOLVED}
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
    # With `leastconn`, HAProxy 3.2 can overlook all backup servers, since it shares their lowest connection
    # count with the active ones (lb_fwlc.c). `random` takes the least loaded of its draws.
    least_loaded = "random(8)" if plan.wan else "leastconn"
    balance = "source\n    hash-type consistent" if plan.reader_balance == "source" else least_loaded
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
    {slots} {plan.members_name}:3306 {checked} {RESOLVED}
.endif"""
