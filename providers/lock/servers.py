"""The servers that a state knows, and the `ssh` command for each.

This package runs without the project's packages, and starting them would cost every `up` a second. So this
repeats the options of providers/ssh/login.py and tunnel.py.
"""

import shlex
import zlib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, TypeAlias

#: An entry in the form of the output `access.hosts`. `owner` is the stack's first name, and names its lock.
Server: TypeAlias = Mapping[str, Any]

EXISTING = "pulumi-python:dynamic/existing:ExistingServer"
_GUEST = "pulumi-python:dynamic/softlayer:VirtualGuest"
_HOST_KEY = "pulumi-python:dynamic/ssh:HostKey"
_DEFAULT_KEYS = ("~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa")
_OPTIONS = (
    *("BatchMode=yes", "ConnectTimeout=8", "LogLevel=ERROR", "PreferredAuthentications=publickey"),
    *("ServerAliveInterval=15", "UserKnownHostsFile=/dev/null", "GlobalKnownHostsFile=/dev/null"),
)
_STARTER = (
    'cd "$0" && mkdir -p -m 700 "${1%/*}" && [ -w "${1%/*}" ] && s=$1 && shift || exit;'
    ' until [ -S "$s" ] || mkdir "$s.$(($(date +%s) / 12))" 2>/dev/null; do sleep 1; done;'
    ' [ -S "$s" ] || find "${s%/*}" -name "*.*[0-9]" -type d -mmin +1 -delete 2>/dev/null;'
    ' exec ssh -oControlMaster=auto -oControlPersist=60 -oControlPath="$s" "$@"'
)


def stack_outputs(deployment: Mapping[str, Any]) -> Mapping[str, Any]:
    """The outputs of the last complete run; secrets stay encrypted."""
    resources = deployment.get("resources") or ()
    return next((one.get("outputs") or {} for one in resources if one["type"] == "pulumi:pulumi:Stack"), {})


def servers_of(deployment: Mapping[str, Any]) -> list[Server]:
    """The servers, read from the resources, since the outputs lack what an interrupted run has done."""
    key_file = (stack_outputs(deployment).get("access") or {}).get("keyFile")
    found, owner = list[Server](), ""
    for one in deployment.get("resources") or ():
        outputs = one.get("outputs") or {}
        if one.get("delete") or one.get("pendingReplacement"):
            continue
        if one["type"] in (_GUEST, EXISTING):
            owner = (outputs.get("mark") or outputs.get("stack", "")).rpartition(":")[2]
        if one["type"] == EXISTING and "record" in outputs:
            found.append({"hostname": outputs["name"], **outputs["record"]["login"]})
        elif one["type"] == _HOST_KEY:
            name = one["urn"].rpartition("::")[2].removesuffix("-host-key")
            login = {"address": outputs["host"], "hostKey": outputs["host_key"], "keyFile": key_file}
            found.append({"hostname": name, "guestId": one.get("id"), **login})
    return [{**one, "owner": owner} for one in found]


def ssh_command(
    server: Server, command: Sequence[str], other_keys: Sequence[str] | None, root: Path
) -> list[str]:
    """Runs `command` as root. With `other_keys`, these, the agent's and the default keys replace its own."""
    remote = shlex.join([*(["sudo", "-n"] if server.get("user", "root") != "root" else []), *command])
    return [*_ssh(server, other_keys, root), "-T", "--", server["address"], remote]


def _ssh(server: Server, other_keys: Sequence[str] | None, root: Path) -> list[str]:
    options, files = list(_OPTIONS), [*(other_keys or ()), *_DEFAULT_KEYS]
    if other_keys is None and server.get("keyFile"):
        options, files = [*options, "IdentitiesOnly=yes"], [server["keyFile"]]
    options += [f'IdentityFile="{root / Path(file).expanduser()}"'.replace("%", "%%") for file in files]
    if server.get("hostKey"):
        options += ["StrictHostKeyChecking=yes", f"KnownHostsCommand=/bin/echo * {server['hostKey']}"]
    else:  # before the first contact
        options += ["StrictHostKeyChecking=no"]
    port = str(int(server.get("port") or 22))
    if server.get("tunnel") and other_keys is None:
        hops = (one for one in (server, server.get("jumpHost")) if one)
        identity = " ".join(f"{one['user']}@{one['address']}:{int(one['port'])}" for one in hops)
        socket = f".pulumi-home/tunnels/{zlib.crc32(identity.encode()):08x}"
        shared = [
            *_ssh({**server, "tunnel": None}, None, root)[1:],
            "-W",
            server["tunnel"],
            "--",
            server["address"],
        ]
        through = ["sh", "-c", _STARTER, str(root), socket, *shared]
        options += [f"ProxyCommand={shlex.join(through)}".replace("%", "%%")]
    elif jump := server.get("jumpHost"):
        through = [
            *_ssh(jump, other_keys, root),
            "-W",
            f"[{server['address']}]:{port}",
            "--",
            jump["address"],
        ]
        options += [f"ProxyCommand={shlex.join(through)}".replace("%", "%%")]
    words = [word for option in options for word in ("-o", option)]
    return ["ssh", "-F", "/dev/null", *words, "-p", port, "-l", server.get("user") or "root"]
