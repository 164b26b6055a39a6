"""Checks of section `database.tls`.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid. `clients`
and `members` (traffic between database nodes) are each none, optional or required. "Own" means supplied by
the user.
"""

import re
from collections.abc import Iterator
from datetime import UTC, datetime, time

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model import database_names
from galera_swarm.settings.model.load_balancer import ALIAS as BALANCER
from galera_swarm.settings.ports import public_sql_ports
from galera_swarm.settings.problems import Problem, show

#: Each `up` warns of the user's certificate from this many days before it expires.
_SOON_DAYS = 30
_ADDRESS = re.compile(r"[0-9.]+|.*:.*")


def flavor(context: Context) -> Iterator[Problem]:
    """Require MariaDB: other flavors cannot reload a renewed certificate while they run."""
    database = context.config.database
    if database.tls.clients != "none" and database.flavor != "mariadb":
        text = f"is not supported with database.flavor {database.flavor} yet"
        yield Problem(key="database.tls.clients", value=show(database.tls.clients), text=text)


def members(context: Context) -> Iterator[Problem]:
    """Require client TLS with member TLS: the server reloads both together, and only if it has the former."""
    tls = context.config.database.tls
    if tls.members != "none" and tls.clients == "none":
        text = "needs database.tls.clients, too: set it to optional"
        yield Problem(key="database.tls.members", value=show(tls.members), text=text)


def clients(context: Context) -> Iterator[Problem]:
    """Reject going from `required` to `none` in one step, which would cut off clients that still verify."""
    chosen, runs = context.config.database.tls.clients, context.running_tls
    if chosen == "none" and runs is not None and runs.clients == "required":
        text = (
            "would disconnect clients that are required to use TLS: set it to optional first, and run"
            " `galera-swarm up`"
        )
        yield Problem(key="database.tls.clients", value=show(chosen), text=text)


def public(context: Context) -> Iterator[Problem]:
    """Warn of public SQL ports that accept plain text, because the user has overridden the default."""
    chosen, ports = context.config.database.tls.clients, public_sql_ports(context.config)
    if ports and chosen != "required":
        text = (
            f"accepts logins without TLS on the public port {ports[0]}: set it to required, or close the port"
        )
        yield Problem(key="database.tls.clients", value=show(chosen), text=text, is_warning=True)


def site(context: Context) -> Iterator[Problem]:
    """Require the user's certificate to cover the load balancer's name, which WordPress (PHP) verifies."""
    tls = context.config.database.tls
    if not tls.is_required_by_user or not tls.certificate or not context.config.wordpress.enabled:
        return
    # Imported here: the package loads slowly, and few stacks have a certificate of their own.
    from providers.pki import given

    if not given.is_for(tls.certificate, BALANCER):
        text = (
            f"does not cover {BALANCER}, the name that the WordPress site connects to: use a certificate"
            " that does"
        )
        yield Problem(key="database.tls.certificate", text=text)


def own_certificate(context: Context) -> Iterator[Problem]:
    """Require the user's certificate to be complete and valid, and warn if it expires soon."""
    tls = context.config.database.tls
    if not (tls.certificate or tls.key or tls.authority):
        return
    if not (tls.certificate and tls.key):
        missing = "key" if tls.certificate else "certificate"
        text = "is required: your own certificate needs its key"
        yield Problem(key=f"database.tls.{missing}", text=text)
        return
    if tls.clients == "none":
        text = "is not used: set database.tls.clients to optional"
        yield Problem(key="database.tls.certificate", text=text)
    # Imported here: the package loads slowly, and few stacks have a certificate of their own.
    from providers.pki import given, pem

    for part, content in (("certificate", tls.certificate), ("authority", tls.authority or "")):
        if pem.holds_key(content):
            text = (
                "also holds a private key, which is not encrypted there: keep that only in database.tls.key"
            )
            yield Problem(key=f"database.tls.{part}", text=text, is_warning=True)
    now = datetime.combine(context.today, time(12), UTC)
    found = [*given.faults(tls.certificate, tls.key.get_secret_value(), tls.authority, now)]
    for part, text in found:
        yield Problem(key=f"database.tls.{part}", text=text)
    if not found and (left := given.days_left(tls.certificate, now)) < _SOON_DAYS:
        text = f"expires in {left} days: set a new certificate and key, and run `galera-swarm up`"
        yield Problem(key="database.tls.certificate", text=text, is_warning=True)


def own_name(context: Context) -> Iterator[Problem]:
    """Reject a certificate that covers no name of this stack, since no client would accept it.

    The servers' addresses are unknown before the order, so a certificate with any IP address passes.
    """
    tls = context.config.database.tls
    if not tls.certificate:
        if tls.server_name:
            text = "is for a certificate of your own: set database.tls.certificate, or leave it out"
            yield Problem(key="database.tls.serverName", value=show(tls.server_name), text=text)
        return
    # Imported here: the package loads slowly, and few stacks have a certificate of their own.
    from providers.pki import given

    has = given.names_in(tls.certificate)
    asked = (tls.server_name,) if tls.server_name else database_names(context.config)
    if not has or any(given.is_for(tls.certificate, name) for name in asked):
        return
    if tls.server_name:
        text = (
            f"covers {', '.join(has)}, but not the serverName {tls.server_name}: use a certificate that does"
        )
    elif any(_ADDRESS.fullmatch(name) for name in has):
        return
    else:
        text = (
            f"covers {', '.join(has)}, but no name of this stack, such as {asked[1]}: use a certificate that"
            " does, or set database.tls.serverName to the name that your clients connect to"
        )
    yield Problem(key="database.tls.certificate", text=text)


CHECKS = (
    Check(reads=("database.flavor", "database.tls.clients"), find=flavor),
    Check(reads=("database.tls.clients", "database.tls.members"), find=members),
    Check(reads=("database.tls.clients",), find=clients),
    Check(reads=("database.tls.clients", "host", "loadBalancer", "servers.privateOnly"), find=public),
    Check(reads=("database.tls",), find=own_certificate),
    Check(reads=("database", "servers", "consul.domain"), find=own_name),
    Check(reads=("database.tls", "wordpress.enabled"), find=site),
)
