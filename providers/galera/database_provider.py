"""The `Database` resource. Deleting it drops the database only if `allow_drop` is set."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

import pulumi
from pulumi.dynamic import CheckFailure, CheckResult, ReadResult

from galera_swarm.services.agent_common.quoting import identifier
from providers.arguments import ResourceOf, inputs_of
from providers.galera.errors import GaleraError
from providers.galera.sql import any_member, execute, rows
from providers.ssh import SshError, SshInputs
from providers.stateless import RepeatedProvider, gone, holds_unknown, without_provider

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

#: Databases of the server itself.
SYSTEM_DATABASES = frozenset({"mysql", "information_schema", "performance_schema", "sys"})
_WORD = re.compile(r"[A-Za-z0-9_]+")
_SELECT = (
    "SELECT DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA"
    " WHERE SCHEMA_NAME = %s"
)


@dataclass(frozen=True, kw_only=True)
class DatabaseArgs:
    """A database, and how to reach the cluster.

    members: the members' servers, tried in this order.
    port: the SQL port on each of them.
    root_password: a secret.
    allow_drop: whether deleting the resource drops the database with its data. Otherwise the database stays.
    """

    members: Sequence[SshInputs]
    port: int
    root_password: pulumi.Input[str]
    database: str
    charset: str = "utf8mb4"
    collation: str = "utf8mb4_general_ci"
    allow_drop: bool = False


class DatabaseProvider(RepeatedProvider):
    """The name is the identity. Character set and collation change in place, and apply to new tables."""

    ID: ClassVar = "{database}"
    INPUTS: ClassVar = inputs_of(DatabaseArgs)
    IDENTITY: ClassVar = ("database",)
    COMPARED: ClassVar = INPUTS

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse the names of system databases, and names that MariaDB rejects."""
        inputs, failures = without_provider(news), []
        name = inputs.get("database")
        if not holds_unknown(name) and not _is_name(str(name)):
            failures.append(CheckFailure("database", f"{name!r} cannot be the name of a database"))
        for key in ("charset", "collation"):
            value = inputs.get(key)
            if not holds_unknown(value) and not _WORD.fullmatch(str(value)):
                failures.append(CheckFailure(key, f"{value!r} is not the name of a {key}"))
        return CheckResult(inputs, failures)

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report a missing database as gone. Keep the recorded state if no member accepts SQL."""
        try:
            with any_member(props) as connection:
                found = rows(connection, _SELECT, str(props["database"]))
        except (GaleraError, SshError) as exc:
            return self.unseen(id_, props, exc)
        if not found:
            return gone()
        charset, collation = found[0]
        return self.found(id_, {**props, "charset": str(charset), "collation": str(collation)})

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Drop the database with its data, but only if `allow_drop` is set."""
        if not _props.get("allow_drop"):
            return
        name = str(_props["database"])
        drop = f"DROP DATABASE IF EXISTS {identifier(name)}"
        execute(_props, f"database {name}", lambda connection: rows(connection, drop), or_its_own=True)

    def apply(self, props: dict[str, Any]) -> None:
        """Create the database, or adopt an existing one."""
        name = identifier(str(props["database"]))
        form = f"CHARACTER SET {props['charset']} COLLATE {props['collation']}"

        def define(connection: SqlConnection) -> None:
            # Even for an existing database, this DDL deadlocks with a session that writes under LOCK TABLES.
            if not rows(connection, _SELECT, str(props["database"])):
                rows(connection, f"CREATE DATABASE IF NOT EXISTS {name} {form}")
            charset, collation = rows(connection, _SELECT, str(props["database"]))[0]
            if (charset, collation) != (props["charset"], props["collation"]):
                rows(connection, f"ALTER DATABASE {name} {form}")

        execute(props, f"database {props['database']}", define)


class Database(ResourceOf[DatabaseArgs], module="galera", name="Database"):
    """A database. An existing one is adopted."""

    database: pulumi.Output[str]

    PROVIDER = DatabaseProvider
    SECRET_INPUTS = ("root_password",)


def _is_name(name: str) -> bool:
    return 0 < len(name) <= 64 and name.lower() not in SYSTEM_DATABASES
