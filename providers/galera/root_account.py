"""Keeps the password of the database's root accounts equal to the one that the stack declares."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, UpdateResult

from providers.arguments import ResourceOf, inputs_of
from providers.galera.accounts import is_mariadb, set_passwords
from providers.galera.errors import GaleraError
from providers.galera.sql import SqlDeniedError, execute, rows
from providers.ssh import SshInputs
from providers.stateless import StatelessProvider, without_provider

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection


@dataclass(frozen=True, kw_only=True)
class RootAccountArgs:
    """The root password, and how to reach the cluster.

    members: the members' servers, tried in this order when the password changes.
    root_password: a secret; `ALTER USER` carries only its hash.
    """

    members: Sequence[SshInputs]
    port: int
    root_password: pulumi.Input[str]


class RootAccountProvider(StatelessProvider):
    """Rotates the root password. A member sets the first one, at the initial bootstrap.

    A new password is set by logging in with the old one, before the members receive it as their secret.
    """

    INPUTS: ClassVar = inputs_of(RootAccountArgs)
    COMPARED: ClassVar = ("root_password",)

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Only record the password, which the first rotation needs to log in."""
        return CreateResult("root", outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Set the new password on every root account. Raises GaleraError if neither password is accepted."""

        def change(connection: SqlConnection) -> None:
            _grant_session_kill(connection)
            accounts = rows(connection, "SELECT User, Host FROM mysql.user WHERE User = 'root'")
            set_passwords(connection, accounts, str(_news["root_password"]))

        try:
            execute({**_news, "root_password": _olds["root_password"]}, "root's password", change)
        except SqlDeniedError:
            self._verify_new_password(_news)
        return UpdateResult(outs=self.taken_over(_olds, _news))

    def _verify_new_password(self, news: dict[str, Any]) -> None:
        """Check whether an interrupted run, or an operator, has already set the new password."""
        try:
            execute(news, "root's password", _grant_session_kill)
        except SqlDeniedError as exc:
            message = (
                "root's password cannot be changed: the cluster accepts neither the old nor the new one; log"
                " in through a member's socket and set it to database.rootPassword"
            )
            raise GaleraError(message) from exc


def _grant_session_kill(connection: SqlConnection) -> None:
    """Let the account `mysql` kill sessions, which members with the old password need during a rotation.

    The initial bootstrap grants these privileges (services/supervisor/flavors); older releases did not.
    """
    if is_mariadb(connection):
        rows(connection, "CREATE USER IF NOT EXISTS mysql@localhost IDENTIFIED VIA unix_socket")
        rows(connection, "GRANT PROCESS, CONNECTION ADMIN ON *.* TO mysql@localhost")
        rows(connection, "GRANT CREATE TEMPORARY TABLES ON mysql.* TO mysql@localhost")


class RootAccount(ResourceOf[RootAccountArgs], module="galera", name="RootAccount"):
    """The database's root accounts. Every resource that receives the password must depend on this."""

    PROVIDER = RootAccountProvider
    SECRET_INPUTS = ("root_password",)
