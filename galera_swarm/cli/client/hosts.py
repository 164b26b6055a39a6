"""The servers of a deployed stack, read from its `access` output, and how commands reach them over SSH."""

import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace

from galera_swarm.cli.client.outputs import AccessHost, Outputs
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError
from providers.ssh import AccessDeniedError, CommandTimedOutError, Completed, Login, Target, UnreachableError
from providers.ssh.remote_command import SSH_FAILED, through_openssh

#: The login stays open for two idle seconds, for the commands that follow.
_AS_MASTER = ("-oControlMaster=auto", "-oControlPersist=2", "-oConnectTimeout=10")


@dataclass(frozen=True, kw_only=True)
class Host:
    """A server of the stack.

    members: the swarm service of each Galera member there. sharing: OpenSSH's options for connection sharing.
    """

    name: str
    login: Login
    members: Mapping[str, str]
    sharing: tuple[str, ...] = ()

    def target(self) -> Target:
        """Return the target for `providers.ssh.connect`. Raises ToolError when the private key is missing."""
        try:
            return self.login.target(ROOT)
        except AccessDeniedError as exc:
            raise ToolError(str(exc)) from exc

    @contextmanager
    def shared(self) -> Iterator[Host]:
        """Yield this server. Within the block, its `openssh` commands reuse the login of the first `run`."""
        with tempfile.TemporaryDirectory(dir="/tmp") as directory:  # a socket's path has to be short
            yield replace(self, sharing=(f"-oControlPath={directory}/socket",))

    def run(self, command: str, *, stdin: str, timeout_seconds: float) -> Completed:
        """Run a command as `Session.run` does, but through OpenSSH. Raises SshError."""
        with replace(self, sharing=(*_AS_MASTER, *self.sharing)).openssh(command) as words:
            try:
                done = subprocess.run(
                    words,
                    input=stdin.encode(),
                    capture_output=True,
                    timeout=timeout_seconds,
                    check=False,
                    start_new_session=True,  # or Ctrl-C in a later SQL shell ends the login's ProxyCommand
                )
            except subprocess.TimeoutExpired as exc:
                message = f"a command on {self.name} took longer than {timeout_seconds:.0f} s"
                raise CommandTimedOutError(message) from exc
        stdout, stderr = (stream.decode(errors="replace") for stream in (done.stdout, done.stderr))
        if done.returncode == SSH_FAILED:
            raise UnreachableError(" ".join(stderr.split()))
        return Completed(exit_status=done.returncode, stdout=stdout, stderr=stderr)

    @contextmanager
    def openssh(
        self, command: str | None, *, terminal: bool = False, umask: bool = True
    ) -> Iterator[list[str]]:
        """Yield a command line that runs a bash command as root, or opens the login shell for None.

        It uses only the stack's login and the recorded host key, and is valid inside the block.
        umask: false to keep the login's.
        """
        options = [*self.sharing, *self.login.openssh_options(ROOT), "-t" if terminal else "-T"]
        ssh, sudo = ["ssh", *options, *self.login.destination, "--"], self.login.user != "root"
        if command is None:
            yield [*ssh, *["sudo -n -i"] * sudo]
        else:
            yield through_openssh(ssh, command, sudo=sudo, umask=umask, terminal=terminal)


def hosts(outputs: Outputs) -> dict[str, Host]:
    """Return the servers by host name, in the order of the stack."""
    access = outputs["access"]
    return {
        host["hostname"]: Host(
            name=host["hostname"],
            login=Login.from_output({"keyFile": access.get("keyFile"), **host}),
            members=_members(host),
        )
        for host in access["hosts"]
    }


def targets(outputs: Outputs) -> dict[str, Target]:
    """Return the SSH target of each server, by host name."""
    return {name: host.target() for name, host in hosts(outputs).items()}


def _members(host: AccessHost) -> dict[str, str]:
    if "members" in host:
        return {member["member"]: member["service"] for member in host["members"]}
    # The first release exported one member for each server.
    member = host.get("member")
    return {member: member} if member else {}
