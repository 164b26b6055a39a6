"""`ExistingServer` claims a server of `servers.existing` first, and undoes its preparation on deletion.

The claim is a file that names the stack. The directory `before/` beside it records what was installed before,
so that the cleanup (uninstall.sh) leaves that in place.
"""

import json
import os
import shlex
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, UpdateResult

from providers.arguments import ResourceOf, inputs_of
from providers.existing.mirrors import add_mirrors
from providers.existing.mounts import note_encrypted_disk, wait_for_mounts
from providers.ssh import (
    AccessDeniedError,
    HostKeyChangedError,
    Session,
    SshError,
    SshInputs,
    Target,
    UnreachableError,
    connect,
)
from providers.stateless import StatelessProvider, changed, without_provider
from providers.swarm.silence import silent_are_gone

UNINSTALL = "/usr/local/sbin/galera-swarm-uninstall"
#: The volumes to delete from a released server, separated by spaces. Without it all data stays.
DELETE_VOLUMES = "GALERA_SWARM_DELETE_VOLUMES"
#: SERVER[,SERVER]:PATH of the backup repository and its mirror to delete. Their volumes are only mounts.
DELETE_REPOSITORY = "GALERA_SWARM_DELETE_REPOSITORY"
#: A file in which `down` collects a line for each server that could not be cleaned up.
LEFT_BEHIND = "GALERA_SWARM_LEFT_BEHIND"
#: Only restic's own files: the directory may be one that the user had before.
_REPOSITORY_FILES = "data index snapshots locks keys config mirror-of mirror-draft"
_CONNECT_SECONDS, _DELETE_CONNECT_SECONDS, _UNINSTALL_SECONDS = 30.0, 10.0, 2400.0
_STATE = "/var/lib/galera-swarm"
_FIREWALL = "/usr/local/sbin/galera-swarm-firewall"
_APPLY_PEERS = f"[ ! -x {_FIREWALL} ] || flock -w 50 {_STATE}/host.lock {_FIREWALL}"
_RENEW_UNINSTALL = f"cat >{UNINSTALL}.new && chmod 0755 {UNINSTALL}.new && mv {UNINSTALL}.new {UNINSTALL}"
_CLAIM = f"""set -e; umask 022
if [ ! -e {_STATE}/claim ]; then
  rm -rf {_STATE}/before; mkdir -p {_STATE}/before
  if command -v dockerd >/dev/null; then touch {_STATE}/before/engine; fi
  if [ -e /sys/class/net/docker_gwbridge ]; then touch {_STATE}/before/gwbridge; fi
  if [ -e /etc/yum.repos.d/docker-ce.repo ]; then touch {_STATE}/before/repository; fi
  if [ -e /etc/docker/daemon.json ]; then touch {_STATE}/before/daemon-json; fi
fi
mkdir -p {_STATE}/peers {Path(UNINSTALL).parent}
{_RENEW_UNINSTALL} || exit
"""


@dataclass(frozen=True, kw_only=True)
class ExistingServerArgs:
    """A server to claim, and the stack's other servers.

    server_id: differs for another machine, and for the same machine after a reinstall.
    peers: the private address of each server of the stack, by its ID; the firewall lets them in.
    others: SSH to the other servers, whose firewalls drop this one after it has left.
    mirrors: registry mirrors to add to a pre-existing Docker daemon.
    record: what later runs need without contacting the server, such as `login` and `encryptedMounts`.
    """

    name: str
    stack: str
    ssh: SshInputs
    server_id: pulumi.Input[str]
    peers: pulumi.Input[Mapping[str, str]]
    others: Sequence[SshInputs]
    mirrors: Sequence[str]
    record: pulumi.Input[Mapping[str, Any]]


class ExistingServerProvider(StatelessProvider):
    """Claims the server for one stack, and records what was installed before."""

    INPUTS: ClassVar = inputs_of(ExistingServerArgs)
    IDENTITY: ClassVar = ("server_id",)
    COMPARED: ClassVar = INPUTS
    DELETE_FIRST: ClassVar = True

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Claim the server. Raises SshError."""
        _claim(props)
        return CreateResult(str(props["server_id"]), outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Store the new inputs.

        The server is contacted only for a new peer, mirror or mount, so that it may be down otherwise.
        """
        if (
            set(_news["peers"]) - set(_olds["peers"])
            or changed(_olds.get("mirrors"), _news.get("mirrors"))
            or changed(_olds["record"].get("encryptedMounts"), _news["record"].get("encryptedMounts"))
        ):
            _claim(_news)
        return UpdateResult(outs=self.taken_over(_olds, _news))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Release the server. One that is down or was reinstalled is only forgotten.

        Raises CommandFailedError when it answers and the uninstall fails.
        """
        _uninstall(_id, _props)
        if silent_are_gone():
            return
        for other in _props.get("others") or ():
            try:
                with connect(Target.from_inputs(other), deadline_seconds=_DELETE_CONNECT_SECONDS) as server:
                    forget = f"rm -f {_STATE}/peers/{shlex.quote(_id)}; {_APPLY_PEERS}"
                    server.must(forget, doing="updating the firewall")
            except SshError as exc:
                print(f"warning: a firewall still lets {_props['name']} in: {exc}", file=sys.stderr)


class ExistingServer(ResourceOf[ExistingServerArgs], module="existing", name="ExistingServer"):
    """A server that this stack has claimed. Its `id` is the `server_id`."""

    PROVIDER = ExistingServerProvider


def _claim(props: Mapping[str, Any]) -> None:
    claim = json.dumps({"stack": props["stack"], "name": props["name"], "id": props["server_id"]})
    peers = "".join(
        f"echo {shlex.quote(address)} >{_STATE}/peers/{shlex.quote(id_)}\n"
        for id_, address in props["peers"].items()
    )
    mark = f"printf '%s\\n' {shlex.quote(claim)} >{_STATE}/claim.new; mv {_STATE}/claim.new {_STATE}/claim\n"
    with connect(Target.from_inputs(props["ssh"]), deadline_seconds=_CONNECT_SECONDS) as server:
        server.must(
            _CLAIM + peers + mark + _APPLY_PEERS, doing="claiming the server", stdin=_uninstall_script()
        )
        add_mirrors(server, props.get("mirrors") or (), _STATE)
        if device := props["record"].get("dataDisk"):
            note_encrypted_disk(server, device)
        if mounts := props["record"].get("encryptedMounts"):
            wait_for_mounts(server, mounts["paths"])


def _uninstall_script() -> str:
    return Path(__file__).with_name("uninstall.sh").read_text(encoding="utf-8")


def _uninstall(server_id: str, props: Mapping[str, Any]) -> None:
    name = props["name"]
    try:
        with connect(Target.from_inputs(props["ssh"]), deadline_seconds=_DELETE_CONNECT_SECONDS) as server:
            report = _run_uninstall(server, server_id, _repository_to_delete(name))
    except HostKeyChangedError:
        report = "has another host key now and was left alone"
        _record_left_behind(f"{name} {report}")
    except (UnreachableError, AccessDeniedError) as exc:
        report = f"was not cleaned up ({exc}); if it still exists, run `sudo {UNINSTALL}` there"
        if path := _repository_to_delete(name):
            message = (
                f"{name} does not answer, so the backup repository in {path} stays, and the state keeps its"
                " password; bring the server back, or run `galera-swarm down` without --delete-data"
            )
            raise UnreachableError(message) from exc
        _record_left_behind(f"{name} {report}")
    for line in report.splitlines():
        print(f"{name}: {line}", file=sys.stderr)


def _record_left_behind(text: str) -> None:
    if volumes := os.environ.get(DELETE_VOLUMES):
        text += f"; its Docker volumes were not deleted: {volumes}"
    if path := os.environ.get(LEFT_BEHIND):
        with Path(path).open("a", encoding="utf-8") as file:
            file.write(" ".join(text.split()) + "\n")


def _repository_to_delete(name: str) -> str:
    servers, _, path = os.environ.get(DELETE_REPOSITORY, "").partition(":")
    return path if name in servers.split(",") else ""


def _run_uninstall(server: Session, server_id: str, repository: str) -> str:
    is_ours = f"grep -qsF {shlex.quote(json.dumps(server_id))} {_STATE}/claim"
    command = shlex.join([UNINSTALL, *os.environ.get(DELETE_VOLUMES, "").split()])
    if repository:
        path, message = shlex.quote(repository), shlex.quote(f"deleted the backup repository in {repository}")
        deletion = (
            f"(cd {path} && rm -rf {_REPOSITORY_FILES}) || exit 1; rmdir {path} 2>/dev/null; echo {message}"
        )
        command = f"if [ -d {path} ]; then {deletion}; fi; {command}"
    return server.must(
        # The server's copy may be of an earlier release.
        f"if {is_ours}; then {_RENEW_UNINSTALL}; {command}; fi",
        stdin=_uninstall_script(),
        doing="undoing the host preparation",
        timeout_seconds=_UNINSTALL_SECONDS,
    )
