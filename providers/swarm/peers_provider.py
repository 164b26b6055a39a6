"""`SwarmPeers` tells the firewall of an ordered server which addresses may reach the swarm's ports.

An update only adds a server or changes its address. A removed server needs the swarm until it has left, so
the others forget it when its own resource is deleted, after its node.
"""

import shlex
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, UpdateResult

from providers.arguments import ResourceOf, inputs_of
from providers.ssh import SshError, SshInputs, Target, connect
from providers.stateless import StatelessProvider, without_provider
from providers.swarm.silence import silent_are_gone

#: How long to try to connect: for a new list, for a deletion, and for one while servers are declared lost.
_CONNECT_SECONDS, _DELETE_SECONDS, _GONE_SECONDS = 120.0, 10.0, 3.0
_STATE = "/var/lib/galera-swarm"
_FIREWALL = "/usr/local/sbin/galera-swarm-firewall"
#: Its arguments are a name to forget, and NAME ADDRESS lines that take the place of those with the same name.
#: The file is replaced in one step, because the firewall would shut out whoever a partial list lacks.
_EDIT = f"""set -e; file={_STATE}/swarm-peers
[ -n "$2" ] || [ -e "$file" ] || exit 0
{{ printf %s "$2"; cat "$file" 2>/dev/null; }} | awk -v gone="$1" '$1 != gone && !seen[$1]++' >"$file.new"
mv "$file.new" "$file"
{_FIREWALL}"""


@dataclass(frozen=True, kw_only=True)
class SwarmPeersArgs:
    """A prepared server, and the stack's servers.

    prepared: changes when the server is replaced or reloaded, and so has lost its list.
    peers: the private address of each server, by its name. others: SSH to all servers but this one.
    """

    name: str
    ssh: SshInputs
    prepared: pulumi.Input[str]
    peers: Mapping[str, pulumi.Input[str]]
    others: Sequence[SshInputs]


class SwarmPeersProvider(StatelessProvider):
    """Keeps the file `swarm-peers`, which the firewall script reads."""

    INPUTS: ClassVar = inputs_of(SwarmPeersArgs)
    COMPARED: ClassVar = INPUTS

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Admit the peers, and close the ports to everybody else. Raises SshError."""
        _admit(props)
        return CreateResult(str(props["name"]), outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Contact the server only if its list lacks an address, so that it may be down otherwise."""
        if _news["prepared"] != _olds["prepared"] or _news["peers"].items() - _olds["peers"].items():
            _admit(_news)
        return UpdateResult(outs=self.taken_over(_olds, _news))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Make the other servers forget this one."""
        are_gone = silent_are_gone()
        for other in _props.get("others") or ():
            try:
                _edit(other, _GONE_SECONDS if are_gone else _DELETE_SECONDS, forgotten=_props["name"])
            except SshError as exc:
                if not are_gone:
                    print(f"warning: a firewall still lets {_props['name']} in: {exc}", file=sys.stderr)


class SwarmPeers(ResourceOf[SwarmPeersArgs], module="swarm", name="SwarmPeers"):
    """The addresses that one server admits to the swarm's ports."""

    PROVIDER = SwarmPeersProvider


def _admit(props: Mapping[str, Any]) -> None:
    lines = "".join(f"{name} {address}\n" for name, address in sorted(props["peers"].items()))
    _edit(props["ssh"], _CONNECT_SECONDS, lines=lines)


def _edit(ssh: Mapping[str, Any], seconds: float, *, forgotten: str = "", lines: str = "") -> None:
    command = ["flock", "-w", "50", f"{_STATE}/host.lock", "sh", "-c", _EDIT, "sh", forgotten, lines]
    with connect(Target.from_inputs(ssh), deadline_seconds=seconds) as server:
        server.must(shlex.join(command), doing="updating the firewall")
