"""The database connections of `galera-swarm drill`, which injects failures while a client writes.

They go through SSH, since the workstation may have no route to the database.
"""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from galera_swarm.cli.client.hosts import targets
from galera_swarm.cli.client.member_sql import member_sql
from galera_swarm.cli.client.members import SSH_SECONDS, members_of
from galera_swarm.cli.client.outputs import Outputs, member_port
from galera_swarm.cli.operations.drill.crash import Victim
from galera_swarm.cli.operations.drill.ledger import CLIENT_TIMEOUT_SECONDS
from providers.galera.sql import is_read_only, rows, sql
from providers.galera.tls_files import verified_by
from providers.galera.user_provider import AGENT_USER
from providers.ssh import Session, Target, connect

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection


class Link:
    """An SSH session that is opened again after it has broken, as when its jump host reboots."""

    def __init__(self, target: Target) -> None:
        self._target, self._stack = target, ExitStack()
        self._session: Session | None = None
        self.logins = 0

    def session(self) -> Session:
        """Return the session, and open it if necessary. Raises SshError."""
        if not (self._session and self._session.is_open):
            self.close()
            self._session = self._stack.enter_context(connect(self._target, deadline_seconds=SSH_SECONDS))
            self.logins += 1
        return self._session

    def shell(self, command: str) -> str:
        """Return the output of a command that has to succeed."""
        return self.session().must(command, doing="a step of the drill")

    def close(self) -> None:
        """End the session, if there is one."""
        self._stack.close()


class Access:
    """Root access to a stack's members. All methods raise SshError or GaleraError."""

    def __init__(self, outputs: Outputs, password: str) -> None:
        self.outputs, self.password = outputs, password
        self.members = {member.name: member for member in members_of(outputs)}

    @contextmanager
    def sql_on(self, member: str) -> Iterator[SqlConnection]:
        """Yield a connection with autocommit to exactly this member."""
        with (
            connect(self.members[member].target, deadline_seconds=SSH_SECONDS) as server,
            member_sql(server, self.outputs, member, self.password, writes=True) as connection,
        ):
            connection.autocommit(True)
            yield connection

    def logs_commits(self) -> bool:
        """Return whether every member writes its log at each commit, so that the commit survives SIGKILL."""
        for member in self.members:
            with self.sql_on(member) as connection:
                if int(rows(connection, "SELECT @@innodb_flush_log_at_trx_commit")[0][0]) == 0:
                    return False
        return True

    @contextmanager
    def victims(self, names: Sequence[str]) -> Iterator[list[Victim]]:
        """Yield the members to kill, each with its own session, so that all can be killed at once."""
        links = {name: Link(self.members[name].target) for name in names}
        try:
            yield [Victim(name, self.members[name].service, link.shell) for name, link in links.items()]
        finally:
            for link in links.values():
                link.close()


class Client:
    """Connects from a server of the stack to the address that applications use.

    holder: the server with the virtual IP, which the client avoids. member: the member that it reached last.
    """

    def __init__(self, access: Access, holder: str | None) -> None:
        outputs, servers = access.outputs, {name: member.server for name, member in access.members.items()}
        balancer = outputs.get("loadBalancer", {})
        if address := balancer.get("virtualIp"):
            server = min(servers.values(), key=lambda name: name == holder)
            listed = [(server, address, balancer["writer"][0]["port"])]
        elif balancer:
            listed = [
                (endpoint["server"], endpoint["host"], endpoint["port"]) for endpoint in balancer["writer"]
            ]
        else:
            listed = [
                (servers[endpoint["member"]], endpoint["host"], member_port(endpoint))
                for endpoint in outputs["database"]["endpoints"]
            ]
        # Only the members' servers have the CA that verifies them. One more address is enough to fail over.
        listed = [route for route in listed if route[0] in servers.values()][:2]
        self._routes = [(Link(targets(outputs)[server]), host, int(port)) for server, host, port in listed]
        self._password, self._authority = access.password, ""
        self._access, self._user = access, "root"
        self.address, self.member = "{1}:{2}".format(*self._routes[0]), ""

    def __enter__(self) -> Client:
        """Open the SSH sessions beforehand, so that no login counts as a pause of the writes."""
        for link, _, _ in self._routes:
            self._authority = verified_by(link.session())
        with self._access.sql_on(next(iter(self._access.members))) as member:
            self._user = AGENT_USER if is_read_only(member) else "root"
        return self

    def __exit__(self, *_: object) -> None:
        for link, _host, _port in self._routes:
            link.close()

    @property
    def was_cut_off(self) -> bool:
        """Return whether SSH has broken, so that a pause says nothing about the cluster."""
        return any(link.logins > 1 for link, _, _ in self._routes)

    @contextmanager
    def connect(self, refusals: int) -> Iterator[SqlConnection]:
        """Yield a connection. Each failure so far (`refusals`) moves on to the next address."""
        link, host, port = self._routes[refusals % len(self._routes)]
        with sql(
            link.session(),
            port,
            self._password,
            user=self._user,
            authority=self._authority,
            host=host,
            seconds=CLIENT_TIMEOUT_SECONDS,
        ) as connection:
            connection.autocommit(True)
            self.member = rows(connection, "SELECT @@wsrep_node_name")[0][0]
            yield connection
