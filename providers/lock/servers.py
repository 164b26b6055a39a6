"""Lists the servers in an exported Pulumi state (a `deployment`), so that the lock can reach them by SSH."""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from providers.ssh.login import Login, identity_option
from providers.ssh.remote_command import through_openssh

#: An entry in the form of the output `access.hosts`. `owner` is the stack's first name, and names its lock.
type Server = Mapping[str, Any]

EXISTING = "pulumi-python:dynamic/existing:ExistingServer"
_GUEST = "pulumi-python:dynamic/softlayer:VirtualGuest"
_HOST_KEY = "pulumi-python:dynamic/ssh:HostKey"


def stack_outputs(deployment: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the outputs of the last complete run; secrets stay encrypted."""
    resources = deployment.get("resources") or ()
    return next(
        (
            resource.get("outputs") or {}
            for resource in resources
            if resource["type"] == "pulumi:pulumi:Stack"
        ),
        {},
    )


def servers_of(deployment: Mapping[str, Any]) -> list[Server]:
    """Return the servers, from the resources, since the outputs lack what an interrupted run has done."""
    key_file = (stack_outputs(deployment).get("access") or {}).get("keyFile")
    found, owner = list[Server](), ""
    for resource in deployment.get("resources") or ():
        outputs = resource.get("outputs") or {}
        if resource.get("delete") or resource.get("pendingReplacement"):
            continue
        if resource["type"] in (_GUEST, EXISTING):
            owner = (outputs.get("mark") or outputs.get("stack", "")).rpartition(":")[2]
        if resource["type"] == EXISTING and "record" in outputs:
            found.append({"hostname": outputs["name"], **outputs["record"]["login"]})
        elif resource["type"] == _HOST_KEY:
            name = resource["urn"].rpartition("::")[2].removesuffix("-host-key")
            login = {"address": outputs["host"], "hostKey": outputs["host_key"], "keyFile": key_file}
            found.append({"hostname": name, "guestId": resource.get("id"), **login})
    return [{**server, "owner": owner} for server in found]


def ssh_command(
    server: Server, command: Sequence[str], other_keys: Sequence[str] | None, root: Path
) -> list[str]:
    """Return an `ssh` command line that runs `command` as root. root: the project's directory.

    other_keys: if given, these files, the agent's keys and the default keys replace the recorded key.
    """
    login = Login.from_output(server)
    if other_keys is not None:
        jump = login.jump and replace(login.jump, key_file=None)
        login = replace(login, key_file=None, tunnel=None, jump=jump)

    def overrides(hop: Login) -> list[str]:
        first_contact = () if hop.host_key else ("StrictHostKeyChecking=no", "KnownHostsCommand=none")
        return [
            "ConnectTimeout=8",
            *first_contact,
            *(identity_option(key_file, root) for key_file in other_keys or ()),
        ]

    *user, address = login.destination
    ssh = ["ssh", *login.openssh_options(root, overrides), *user, "-T", "--", address]
    return through_openssh(ssh, shlex.join(command), sudo=login.user != "root")
