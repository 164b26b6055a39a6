"""Checks of the declared databases, users and grants."""

import re
from collections.abc import Iterator
from ipaddress import IPv4Network

from pydantic import SecretStr

from galera_swarm.settings import collations, grants
from galera_swarm.settings.checks import images, names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.flavors import Flavor
from galera_swarm.settings.model.database import Database, DatabaseSchema, Grant
from galera_swarm.settings.problems import Problem, show

_MATCHABLE_HOST = re.compile(r"(?i)localhost|[0-9.%_/]+|.*:.*")
_QUOTED = re.compile("“.*[”“]|„.*[“”]|«.*»|».*«|\u2018.*\u2019")


def databases(context: Context) -> Iterator[Problem]:
    """Require valid, unique database names and known character sets."""
    seen: set[str] = set()
    for index, database in enumerate(context.config.database.databases):
        key, name = f"database.databases[{index}]", database.name
        if name.lower() in grants.SYSTEM_DATABASES:
            yield Problem(
                key=f"{key}.name", value=show(name), text="is a system database; choose another name"
            )
        elif name and not grants.is_database_name(name):
            text = "may hold letters, digits and _ $ -, 64 at most"
            yield Problem(key=f"{key}.name", value=show(name), text=text)
        elif name and name.lower() in seen:
            yield Problem(key=f"{key}.name", value=show(name), text="is named twice")
        seen.add(name.lower())
        yield from _charset(key, database, context.config.database)


def _charset(key: str, schema: DatabaseSchema, database: Database) -> Iterator[Problem]:
    flavor, charset, collation = database.of_flavor, schema.charset, schema.collation
    if charset not in flavor.collations:
        text = f"is not a character set of {flavor.title}{names.nearest(charset, flavor.collations)}"
        yield Problem(key=f"{key}.charset", value=show(charset), text=text)
        return
    version = images.version(database.effective_image, flavor.repository) or collations.NEWEST
    known = flavor.all_collations(charset, version)
    if collation is None or collation in known:
        return
    instead = collations.counterpart(collation, version) if database.flavor == "mariadb" else None
    if instead in known:
        text = f"is a collation of MySQL 8 that {database.effective_image} does not have; name {instead}"
    else:
        near = names.nearest(collation, known)
        text = f"is not a collation of {charset}{near or f'; its default is {flavor.collations[charset]}'}"
    yield Problem(key=f"{key}.collation", value=show(collation), text=text)


def users(context: Context) -> Iterator[Problem]:
    """Require valid, unique accounts whose names are not reserved."""
    seen: set[tuple[str, str]] = set()
    flavor = context.config.database.of_flavor
    for index, user in enumerate(context.config.database.users):
        key = f"database.users[{index}]"
        if is_taken(user.name, flavor):
            text = "is reserved by the database server or galera-swarm; choose another name"
            yield Problem(key=f"{key}.name", value=show(user.name), text=text)
        elif user.name and not (grants.is_user_name(user.name) and len(user.name) <= flavor.longest_user):
            text = f"may hold letters, digits and _ . $ -, {flavor.longest_user} at most"
            yield Problem(key=f"{key}.name", value=show(user.name), text=text)
        elif user.name and (user.name, user.host) in seen:
            text = f"is named twice for host {user.host}"
            yield Problem(key=f"{key}.name", value=show(user.name), text=text)
        seen.add((user.name, user.host))
        if not grants.is_host(user.host):
            text = "must be an address or a pattern such as 10.% or %"
            yield Problem(key=f"{key}.host", value=show(user.host), text=text)
        elif not _MATCHABLE_HOST.fullmatch(user.host):
            text = "never matches, since members resolve no host names; use an address or a pattern like 10.%"
            yield Problem(key=f"{key}.host", value=show(user.host), text=text, is_warning=True)
        elif (
            context.config.database.flavor == "mariadb" and (masked := _with_netmask(user.host)) != user.host
        ):
            text = f"never matches in MariaDB; write {masked}"
            yield Problem(key=f"{key}.host", value=show(user.host), text=text, is_warning=True)


def _with_netmask(host: str) -> str:
    """Rewrite a CIDR network with a netmask, the only form that MariaDB matches. Other hosts are
    unchanged."""
    try:
        return IPv4Network(host, strict=False).with_netmask if "/" in host else host
    except ValueError:
        return host


def logins(context: Context) -> Iterator[Problem]:
    """Reject login options that the flavor or the TLS settings do not support."""
    database = context.config.database
    for index, user in enumerate(database.users):
        key = f"database.users[{index}]"
        if user.previous_password is not None and database.flavor != "mariadb":
            yield Problem(key=f"{key}.previousPassword", text="needs database.flavor mariadb")
        if user.require_tls and database.tls.clients == "none":
            yield Problem(key=f"{key}.requireTls", text="needs database.tls.clients optional or required")


def is_taken(name: str, flavor: Flavor) -> bool:
    """Return whether an account of that name is the server's or galera-swarm's."""
    return name.lower() in flavor.system_users or name.lower().startswith(grants.SYSTEM_USER_PREFIX)


def granted(context: Context) -> Iterator[Problem]:
    """Require known privileges, on objects that they apply to."""
    for index, user in enumerate(context.config.database.users):
        seen: set[str] = set()
        for number, grant in enumerate(user.grants):
            key = f"database.users[{index}].grants[{number}]"
            if grant.on and not grants.is_object(grant.on):
                text = "must be *.*, a database (shop.*) or a table (shop.orders)"
                yield Problem(key=f"{key}.on", value=show(grant.on), text=text)
            elif grant.on and grant.on in seen:
                text = "appears in two grants; put the privileges into one list"
                yield Problem(key=f"{key}.on", value=show(grant.on), text=text)
            elif grant.on == "*.*" and not grant.privileges:
                # The default would reach the grant tables, yet break administrators and standbys.
                text = "has no default on *.*; list them, or write [ALL] for an administrator or a standby"
                yield Problem(key=f"{key}.privileges", text=text)
            seen.add(grant.on)
            yield from privileges(key, grant, context.config.database)


def privileges(key: str, grant: Grant, database: Database) -> list[Problem]:
    """Return the errors of a grant, or else its risks. `key` names the section that lists the privileges."""
    errors = list(_invalid(key, grant, database.of_flavor))
    if errors or database.flavor != "mariadb" or not grants.is_object(grant.on):
        return errors
    return list(_escalating(key, grant))


def _escalating(key: str, grant: Grant) -> Iterator[Problem]:
    given = {grants.normal(privilege) for privilege in grant.privileges}
    has_all = bool(given & {"ALL", "ALL PRIVILEGES"})
    if has_all and grant.on == "*.*":
        return  # an administrator has nothing to gain
    risk = "lets the account exceed its privileges on Galera (docs/explanation/security.md#ordinary-accounts)"
    if risky := [privilege for privilege in grants.ESCALATING if has_all or privilege in given]:
        usual = grants.of_application(grant.on)
        fix = f"write [{', '.join(usual)}]" if has_all else f"remove {', '.join(risky)}"
        text = f"{risk}; unless you trust it like root, {fix}"
        yield Problem(key=f"{key}.privileges", value=show(grant.privileges), text=text, is_warning=True)
    if grant.grant_option:
        text = f"{risk}; unless you trust it like root, remove the key"
        yield Problem(key=f"{key}.grantOption", value="true", text=text, is_warning=True)


def _invalid(key: str, grant: Grant, flavor: Flavor) -> Iterator[Problem]:
    given = [grants.normal(privilege) for privilege in grant.privileges]
    for index, privilege in enumerate(given):
        here, value = f"{key}.privileges[{index}]", show(grant.privileges[index])
        misplaced = grants.misplaced(privilege, grant.on) if grants.is_object(grant.on) else None
        if privilege == "GRANT OPTION":
            yield Problem(key=here, value=value, text=f"is set by {key}.grantOption: true")
        elif privilege not in flavor.privileges:
            text = f"is not a privilege of {flavor.title}{names.nearest(privilege, flavor.privileges)}"
            yield Problem(key=here, value=value, text=text)
        elif misplaced is not None:
            yield Problem(key=here, value=value, text=misplaced)
        elif privilege in given[:index]:
            yield Problem(key=here, value=value, text="is named twice")
        elif privilege in ("ALL", "ALL PRIVILEGES", "USAGE") and len(given) > 1:
            yield Problem(key=here, value=value, text="cannot be combined with other privileges")


def passwords(context: Context) -> Iterator[Problem]:
    """Require passwords that pass unchanged through a file and an SQL statement."""
    database = context.config.database
    given: dict[str, SecretStr | None] = {"database.rootPassword": database.root_password}
    for index, user in enumerate(database.users):
        given[f"database.users[{index}].password"] = user.password
        given[f"database.users[{index}].previousPassword"] = user.previous_password
    for key, password in given.items():
        if password is None:
            continue
        text = password.get_secret_value()
        if not text:
            generated = "" if key.endswith(".previousPassword") else " to have one generated"
            yield Problem(key=key, text=f"must not be empty; leave the key out{generated}")
        elif not text.isprintable():
            yield Problem(
                key=key, text="must be one line without control characters (the value is not shown)"
            )
        elif _QUOTED.fullmatch(text):
            yield Problem(
                key=key, text="is enclosed in typographic quotes, which would become part of it: use ' or \""
            )


CHECKS = (
    Check(reads=("database.flavor", "database.image"), find=databases),
    Check(reads=("database.flavor",), find=users),
    Check(reads=("database.flavor",), find=granted),
    Check(reads=("database.flavor", "database.tls"), find=logins),
    Check(reads=(), find=passwords),
)
