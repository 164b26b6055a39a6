"""The part of HAProxy's configuration that serves the statistics, the metrics and keepalived's check."""

#: The port inside the container.
STATS_PORT = 8404
#: The script that serves the front page.
MEMBERS_PAGE = "/opt/galera-swarm/members.lua"
#: User of the statistics page.
STATS_USER = "admin"
#: The certificate and key of the statistics page.
STATS_IDENTITY = "/run/secrets/statistics.pem"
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
