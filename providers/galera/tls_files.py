"""Writes the members' certificates, keys and TLS policy for clients into a volume on their server.

A Docker secret cannot be changed in place, so each renewal would restart every member. Members reload these
files while they run (services/supervisor/lifecycle/certificates.py).
"""

import shlex
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, UpdateResult

from providers.arguments import ResourceOf, inputs_of
from providers.galera.errors import GaleraError
from providers.pki import mistimed, step_of_this_run
from providers.ssh import Session, SshError, SshInputs, Target, UnreachableError, connect
from providers.stateless import StatelessProvider, gone, without_provider

#: The file that holds the configured TLS policy for clients, `database.tls.clients`.
WANTED = "clients"
#: While this file exists, members refuse clients without TLS, if the policy requires it.
DEMANDED = "demanded"
#: The file with the CA certificate by which the program verifies this server's members; empty if it cannot.
#: It is stored and replaced with their certificate, since a resource being deleted may know only an old CA.
VERIFIED_BY = "members-verified-by"
#: How long to wait for a server: normally, and in a refresh, when it may be down.
PATIENCE_SECONDS, REFRESH_SECONDS = 30.0, 4.0

_DATA_ROOT = "/var/lib/docker"
# `docker volume create` leaves an existing volume unchanged.
_ENTER = r"""
umask 077
docker volume create {volume} >/dev/null || exit 1
at=$(docker volume inspect -f '{{{{.Mountpoint}}}}' {volume}) && cd "$at" || exit 1
"""
_LIST_FILES = r"""
found=$(docker volume ls -q --filter 'name=^{volume}$') || exit 1
[ -z "$found" ] || ls "$(docker volume inspect -f '{{{{.Mountpoint}}}}' {volume})"
"""
# The size is checked because a broken session looks like the end of the input to `cat`.
_WRITE = (
    'cat >{name}.new && [ "$(wc -c <{name}.new)" -eq {size} ] && sync {name}.new && mv {name}.new {name}'
    " && sync ."
)


@dataclass(frozen=True, kw_only=True)
class TlsFilesArgs:
    """The TLS files for one server.

    server_id: a new server has none yet. files: name to content, each replaced atomically; a secret.
    """

    ssh: SshInputs
    server_id: pulumi.Input[str]
    volume: str
    files: Mapping[str, pulumi.Input[str]]


class TlsFilesProvider(StatelessProvider):
    """Rewrites the files when one of them or the server changes.

    The SSH settings are compared too, because `delete` uses the recorded ones to remove the keys.
    """

    INPUTS: ClassVar = inputs_of(TlsFilesArgs)
    COMPARED: ClassVar = INPUTS
    #: What `delete` removes, including files left by earlier updates.
    LEAVING: ClassVar = f"*.pem* {WANTED} {VERIFIED_BY}"

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Write the files. Raises SshError if that fails."""
        _write_files(props)
        return CreateResult(f"tls-{props['volume']}", outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Rewrite the files, but keep obsolete ones until `delete`.

        Members are updated after this resource, and one that restarts before its turn waits for every file
        that its old configuration needs.

        An unreachable server is skipped if it has an older version of every file. Its old state is kept, so
        the next run retries. It is not skipped during a CA rotation, since a member that misses two steps
        would trust no peer. Nor is it when the policy for clients changes: its member would come back and
        refuse the stack's own clients, which have returned to plain text.
        """
        try:
            _write_files(_news)
        except UnreachableError as exc:
            if _olds["files"].get(WANTED) != _news["files"].get(WANTED):
                message = (
                    f"database.tls.clients cannot change while a member is unreachable: {exc}; bring its"
                    " server back, or revert database.tls.clients, and run `galera-swarm up`"
                )
                raise GaleraError(message) from exc
            never_had = _news["files"].keys() - _olds["files"].keys()
            if _olds["server_id"] != _news["server_id"] or never_had or step_of_this_run():
                raise
            message = (
                f"warning: a server keeps its members' certificates until the next `galera-swarm up`: {exc}"
            )
            print(message, file=sys.stderr)
            return UpdateResult(outs=without_provider(_olds))
        return UpdateResult(outs=without_provider(_news))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report the resource as gone if the volume or a file is missing: a starting member would hang."""
        command = _LIST_FILES.format(volume=props["volume"])
        try:
            with connect(Target.from_inputs(props["ssh"]), deadline_seconds=REFRESH_SECONDS) as server:
                present = server.must(command, doing="looking for the members' certificates").split()
        except SshError as exc:
            return self.unseen(id_, props, exc)
        return self.found(id_, props) if props["files"].keys() <= {*present} else gone()

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Remove the keys, since the server may outlive the stack."""
        try:
            with connect(Target.from_inputs(_props["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
                server.must(
                    f"{_enter_volume(_props)}rm -f {self.LEAVING}", doing="removing the members' TLS keys"
                )
        except SshError as exc:
            message = f"warning: the TLS keys in the volume {_props['volume']} stay where they are: {exc}"
            print(message, file=sys.stderr)


class TlsFiles(ResourceOf[TlsFilesArgs], module="galera", name="TlsFiles"):
    """The files that a server needs before a member with TLS starts there."""

    PROVIDER = TlsFilesProvider
    SECRET_INPUTS = ("files",)


class TlsDemandProvider(TlsFilesProvider):
    """Writes the marker file that shows that all of the stack's own clients now use TLS."""

    LEAVING: ClassVar = DEMANDED

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Raise on failure: a leftover marker would later enforce TLS before the clients use it."""
        with connect(Target.from_inputs(_props["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
            server.must(
                f"{_enter_volume(_props)}rm -f {self.LEAVING}", doing="serving clients without TLS again"
            )


class TlsDemand(ResourceOf[TlsFilesArgs], module="galera", name="TlsDemand"):
    """Makes members refuse clients without TLS, for as long as it exists and the settings require TLS."""

    PROVIDER = TlsDemandProvider


def verified_by(server: Session) -> str:
    """Return the CA certificate of the members on a server, in PEM. Empty if the program knows none.

    Docker is asked for its data root only if that may not be the default, because the query takes longer than
    the connection that follows.
    """
    file = f"volumes/*-tls/_data/{VERIFIED_BY}"
    elsewhere = f"grep -qs data-root /etc/docker/daemon.json || [ ! -d {_DATA_ROOT}/swarm ]"
    ask = "r=$(docker info -f '{{.DockerRootDir}}')"
    command = f'r={_DATA_ROOT}; if {elsewhere}; then {ask}; fi; cat "$r"/{file}'
    return server.run(command, timeout_seconds=PATIENCE_SECONDS).stdout.strip()


def _enter_volume(props: Mapping[str, Any]) -> str:
    return _ENTER.format(volume=shlex.quote(str(props["volume"])))


def _write_files(props: Mapping[str, Any]) -> None:
    with connect(Target.from_inputs(props["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
        # Members that load a certificate which is not valid by their server's clock lose their peers.
        shown = {
            f"its members' {name}": text for name, text in props["files"].items() if name.endswith(".pem")
        }
        wrong = mistimed(server, shown)
        if wrong:
            raise GaleraError(wrong)
        for name, text in props["files"].items():
            command = _WRITE.format(name=shlex.quote(name), size=len(str(text).encode()))
            doing = f"installing the members' {name}"
            server.must(_enter_volume(props) + command, doing=doing, stdin=str(text))
