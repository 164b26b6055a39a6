"""The databases, users and grants that the configuration declares."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi

from galera_swarm.settings.flavors import Name as FlavorName
from galera_swarm.settings.model.database import DatabaseSchema
from galera_swarm.settings.model.database import DatabaseUser as UserConfig
from providers.galera import Database, DatabaseArgs, DatabaseUser, DatabaseUserArgs
from providers.galera.user_provider import Grant
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs


@dataclass(frozen=True, kw_only=True)
class SqlObjectsArgs:
    """The objects to create. servers: through which SQL is run, tried in order.

    cluster: the objects are `deleted_with` it, so that an unreachable cluster can still be destroyed.
    deployed: the resources of the state, which show whose host has changed.
    """

    cluster: pulumi.Resource
    databases: Sequence[DatabaseSchema]
    users: Sequence[UserConfig]
    servers: Sequence[SshInputs]
    port: int
    root_password: pulumi.Input[str]
    flavor: FlavorName = "mariadb"
    deployed: Sequence[Mapping[str, Any]] = ()


class SqlObjects(pulumi.ComponentResource):
    """One resource for each database and each user."""

    passwords: dict[str, pulumi.Output[str]]
    """Password of each user, given or generated; secrets."""

    def __init__(self, name: str, args: SqlObjectsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:galera:SqlObjects", name, None, opts)
        databases = [
            Database(
                f"{name}-{database.name}",
                DatabaseArgs(
                    database=database.name,
                    charset=database.charset,
                    collation=database.effective_collation(args.flavor),
                    allow_drop=database.allow_drop,
                    members=list(args.servers),
                    port=args.port,
                    root_password=args.root_password,
                ),
                pulumi.ResourceOptions(parent=self, deleted_with=args.cluster),
            )
            for database in args.databases
        ]
        self.passwords = {}
        grants = {f"{user.name}@{user.host}": _grants(user) for user in args.users}
        for user in args.users:
            account, former = _account(name, user.name, user.host), _former_host(name, user, args)
            if user.password is not None:
                password = pulumi.Output.secret(user.password.get_secret_value())
            else:
                aliases = [pulumi.Alias(old) for old in _former_passwords(name, user, former, args)]
                kept = pulumi.ResourceOptions(parent=self, aliases=aliases)
                password = RandomPassword(f"{account}-password", RandomPasswordArgs(), kept).result
            self.passwords[f"{user.name}@{user.host}"] = password
            previous = user.previous_password
            DatabaseUser(
                account,
                DatabaseUserArgs(
                    user=user.name,
                    host=user.host,
                    former_host=former,
                    password=password,
                    previous_password=previous.get_secret_value() if previous else None,
                    require_tls=user.require_tls,
                    max_connections=user.max_connections,
                    grants=_grants(user),
                    members=list(args.servers),
                    port=args.port,
                    root_password=args.root_password,
                ),
                pulumi.ResourceOptions(parent=self, depends_on=databases, deleted_with=args.cluster),
            )
        # For `status`: a refresh rewrites the resources above, but not these.
        self.register_outputs(
            {"declaredUsers": grants, "declaredDatabases": [database.name for database in args.databases]}
        )


def _account(component: str, user: str, host: str) -> str:
    """Return the logical name of an account's resource."""
    return f"{component}-{user}-{host.replace('%', 'any')}"


def _former_host(component: str, user: UserConfig, args: SqlObjectsArgs) -> str | None:
    """Return the deployed host of a new account, if exactly one account of its user comes and one goes."""
    outputs = {resource["urn"].rpartition("::")[2]: resource["outputs"] for resource in args.deployed}
    before = {
        str(found["host"])
        for name, found in outputs.items()
        if found.get("user") == user.name and name == _account(component, user.name, str(found.get("host")))
    }
    now = {other.host for other in args.users if other.name == user.name}
    return (before - now).pop() if now - before == {user.host} and len(before - now) == 1 else None


def _former_passwords(
    component: str, user: UserConfig, former: str | None, args: SqlObjectsArgs
) -> list[str]:
    """Return the name that the state may have for this account's generated password, if it is another.

    That is the former account's. If the new account could not be created and the host was changed again, it
    is that of an account which never existed.
    """
    names = {resource["urn"].rpartition("::")[2] for resource in args.deployed}
    accounts = [_account(component, user.name, other.host) for other in args.users if other.name == user.name]
    lacking = [account for account in accounts if f"{account}-password" not in names]
    if _account(component, user.name, user.host) not in lacking or (len(lacking) > 1 and not former):
        return []
    pattern = re.escape(f"{component}-{user.name}-") + "[^-]+-password"
    unused = {name.removesuffix("-password") for name in names if re.fullmatch(pattern, name)} - {*accounts}
    found = unused - names or unused & {_account(component, user.name, former or user.host)}
    return [f"{account}-password" for account in found if len(found) == 1]


def _grants(user: UserConfig) -> list[Grant]:
    return [
        {"on": grant.on, "privileges": [*grant.effective_privileges, *["GRANT OPTION"] * grant.grant_option]}
        for grant in user.grants
    ]
