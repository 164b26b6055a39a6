"""Writes the settings of `galera-swarm connect` in each driver's syntax. No format holds a password."""

import json
import re
from collections.abc import Callable, Mapping
from urllib.parse import quote

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.connect.details import Details
from galera_swarm.cli.operations.errors import OperationError


def url(details: Details) -> str:
    """Return a URL of the first endpoint. Drivers have no common syntax for further ones, or for TLS."""
    host, port = details.endpoints[0]
    return f"mysql://{quote(details.user, safe='')}@{host}:{port}/{quote(details.database, safe='')}"


def mariadb(details: Details) -> str:
    """Return an option file. Connector/C takes a list of hosts from 3.3 on."""
    hosts, port = ",".join(f"{host}:{port}" for host, port in details.endpoints), details.endpoints[0][1]
    lines = [
        "[mariadb-client]",
        f"host={hosts if len(details.endpoints) > 1 else details.endpoints[0][0]}",
        f"port={port}",
        "protocol=tcp",
        "connect-timeout=3",
        f"user={_option(details.user)}",
        *([f"database={_option(details.database)}"] if details.database else []),
        *([f"ssl-ca={_option(details.ca_file)}"] if details.ca_file else []),
        *(["ssl", "ssl-verify-server-cert"] if details.tls else ["skip-ssl"]),
    ]
    return "\n".join(lines)


def _option(value: str) -> str:
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


def jdbc(details: Details) -> str:
    """Return a URL for MariaDB Connector/J 3, which decodes no escapes in it."""
    for value in (details.user, details.database, details.ca_file):
        if re.search(r"[&?=]", value):
            message = f"a JDBC URL cannot hold {value!r}; choose another --format, or another name"
            raise OperationError(message)
    options = {
        "user": details.user,
        "connectTimeout": "3000",
        **({"sslMode": "verify-full"} if details.tls else {}),
        **({"serverSslCert": details.ca_file} if details.ca_file else {}),
    }
    hosts = ",".join(f"{host}:{port}" for host, port in details.endpoints)
    query = "&".join(f"{name}={value}" for name, value in options.items())
    return f"jdbc:mariadb:sequential://{hosts}/{details.database}?{query}"


def sqlalchemy(details: Details) -> str:
    """Return a module. PyMySQL takes one host, so the engine gets a function that tries each."""
    context = f"ssl.create_default_context(cafile={details.ca_file or None!r})" if details.tls else "None"
    return f"""\
import ssl

import pymysql
import sqlalchemy

ENDPOINTS = {list(details.endpoints)!r}


def make_engine(password: str) -> sqlalchemy.Engine:
    tls = {context}

    def connect():
        for host, port in ENDPOINTS:
            try:
                return pymysql.connect(
                    host=host, port=port, user={details.user!r}, password=password.encode(),
                    database={details.database or None!r}, ssl=tls, connect_timeout=3,
                    client_flag=pymysql.constants.CLIENT.FOUND_ROWS,
                )
            except pymysql.OperationalError as error:
                if error.args[0] not in (2003, 2006, 2013) or (host, port) == ENDPOINTS[-1]:
                    raise

    return sqlalchemy.create_engine("mariadb+pymysql://", creator=connect, pool_pre_ping=True)"""


def go(details: Details) -> str:
    """Return a file for go-sql-driver/mysql 1.9 or newer.

    All members share one certificate, so the first endpoint's name verifies each of them.
    """
    imports = ["context", "database/sql", "net", "time", *["crypto/tls"] * details.tls]
    imports += ["crypto/x509", "os"] if details.ca_file else []
    addresses = ", ".join(_go(f"{host}:{port}") for host, port in details.endpoints)
    tls = f"\tconfig.TLS = &tls.Config{{ServerName: {_go(details.endpoints[0][0])}}}\n" * details.tls
    if details.ca_file:
        tls += f"""\
\tca, err := os.ReadFile({_go(details.ca_file)})
\tif err != nil {{
\t\treturn nil, err
\t}}
\tconfig.TLS.RootCAs = x509.NewCertPool()
\tconfig.TLS.RootCAs.AppendCertsFromPEM(ca)
"""
    listed = "".join(f'\t"{name}"\n' for name in sorted(imports))
    return f"""\
package main

import (
{listed}
\t"github.com/go-sql-driver/mysql"
)

var endpoints = []string{{{addresses}}}

func openDatabase(password string) (*sql.DB, error) {{
\tconfig := mysql.NewConfig()
\tconfig.User, config.Passwd, config.DBName = {_go(details.user)}, password, {_go(details.database)}
\tconfig.Net, config.Addr = "tcp", endpoints[0]
{tls}\tconfig.DialFunc = func(ctx context.Context, network, _ string) (conn net.Conn, err error) {{
\t\tdialer := net.Dialer{{Timeout: 3 * time.Second}}
\t\tfor _, endpoint := range endpoints {{
\t\t\tif conn, err = dialer.DialContext(ctx, network, endpoint); err == nil {{
\t\t\t\tbreak
\t\t\t}}
\t\t}}
\t\treturn conn, err
\t}}
\tconnector, err := mysql.NewConnector(config)
\tif err != nil {{
\t\treturn nil, err
\t}}
\treturn sql.OpenDB(connector), nil
}}"""


def _go(value: str) -> str:
    return json.dumps(value, ensure_ascii=False)


def haproxy(outputs: Outputs) -> str:
    """Return a configuration for the application's host, whose local ports lead to a live load balancer.

    It checks the statistics port, since members log every connection that ends before its login. Without a
    virtual IP that port has no `/health`, and answers 401.
    """
    balancer = outputs.get("loadBalancer")
    if not balancer:
        message = "the HAProxy configuration needs load balancers: set loadBalancer.enabled"
        raise OperationError(message)
    lines = [
        "defaults",
        "    mode tcp",
        "    timeout connect 1s",
        "    timeout check 3s",
        "    timeout client 8h",
        "    timeout server 8h",
        "    retries 3",
        "    option redispatch 1",
        "    option httpchk GET /health",
        "    http-check expect status 200,401",
        f"    default-server check port {int(balancer['stats'][0]['port'])} inter 1s fastinter 500ms fall 2"
        " rise 2 on-marked-down shutdown-sessions",
    ]
    for name, listed in (("writer", balancer["writer"]), ("reader", balancer["reader"])):
        lines += ["", f"listen {name}", f"    bind 127.0.0.1:{int(listed[0]['port'])}", "    balance first"]
        lines += [
            f"    server {endpoint['server']} {endpoint['host']}:{int(endpoint['port'])}"
            for endpoint in listed
        ]
    return "\n".join(lines)


#: Each driver's format, and how to use it.
DRIVERS: Mapping[str, tuple[Callable[[Details], str], str]] = {
    "url": (url, "the first address only; set the password and TLS in the driver"),
    "mariadb": (mariadb, "save as client.cnf; mariadb --defaults-extra-file=client.cnf --password"),
    "jdbc": (jdbc, "MariaDB Connector/J 3; pass the password as a property"),
    "sqlalchemy": (sqlalchemy, "SQLAlchemy 2 with PyMySQL"),
    "go": (go, "github.com/go-sql-driver/mysql 1.9 or newer"),
}
