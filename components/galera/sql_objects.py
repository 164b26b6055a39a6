"""The databases, users and grants that the configuration declares."""

from collections.abc import Sequence
from dataclasses import dataclass

import pulumi

from providers.galera import Database, DatabaseArgs, DatabaseUser, DatabaseUserArgs
from providers.galera.user_provider import Grant
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.ssh import SshInputs
from settings.flavors import Name as FlavorName
from settings.model.database import DatabaseSchema
from settings.model.database import DatabaseUser as UserConfig


@dataclass(frozen=True, kw_only=True)
class SqlObjectsArgs:
    """The objects to create. servers: through which SQL is run, tried in order.

    cluster: the objects are `deleted_with` it, so that an unreachable cluster can still be destroyed.
    """

    cluster: pulumi.Resource
    databases: Sequence[DatabaseSchema]
    users: Sequence[UserConfig]
    servers: Sequence[SshInputs]
    port: int
    root_password: pulumi.Input[str]
    flavor: FlavorName = "mariadb"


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
            account = f"{name}-{user.name}-{user.host.replace('%', 'any')}"
            if user.password is not None:
                password = pulumi.Output.secret(user.password.get_secret_value())
            else:
                password = RandomPassword(
                    f"{account}-password", RandomPasswordArgs(), pulumi.ResourceOptions(parent=self)
                ).result
            self.passwords[f"{user.name}@{user.host}"] = password
            previous = user.previous_password
            DatabaseUser(
                account,
                DatabaseUserArgs(
                    user=user.name,
                    host=user.host,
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


def _grants(user: UserConfig) -> list[Grant]:
    return [
        {"on": grant.on, "privileges": [*grant.effective_privileges, *["GRANT OPTION"] * grant.grant_option]}
        for grant in user.grants
    ]
