"""Refuses a run after `pulumi state rename` of a resource that holds data or access.

The program would declare the resource under its usual name, which adopts the same object or generates another
secret. Pulumi would then delete the renamed resource, and with it the server, database or password.
"""

import re
import shlex
from collections.abc import Collection

import pulumi

from galera_swarm.settings import Settings
from galera_swarm.settings.changes import recorded

_GUARDED_TYPES = re.compile(
    ":(VirtualGuest|ExistingServer|SshKey|SwarmInit|SwarmNode|Authority|RandomPassword"
    "|Database|DatabaseUser|MemberSeat|TlsFiles|TlsDemand|EtcdSeat|EtcdMember|AgentSeat|WorkingAgent"
    "|ServerResolver|VirtualIp|SecurityGroup|PlacementGroup)::"
)


def rename_check(
    settings: Settings, new_name: str, undeclared: Collection[str]
) -> pulumi.ResourceOptions | None:
    """Return options that delay a new resource until all others are declared, and then refuse it if the state
    has it under another name.

    new_name: the resource's types and name. undeclared: those of the state that the program has not declared
    yet; it shrinks as the program goes on. With unchanged settings, only a rename makes one resource appear
    while another of its type disappears.
    """
    if recorded(settings.deployed) != settings.given or not _GUARDED_TYPES.search(new_name):
        return None
    types, _, name = new_name.rpartition("::")

    def check(_: object) -> list[pulumi.Resource]:
        for urn in (resource["urn"] for resource in settings.deployed):
            if urn.split("::", 2)[2] in undeclared and urn.split("::")[2] == types:
                message = (
                    f"the state has {name} under the name {urn.rpartition('::')[2]}, so this run would delete"
                    " what is in use. Rename it back:"
                    f" pulumi state rename --stack {settings.stack} {shlex.quote(urn)} {name}"
                )
                raise pulumi.RunError(message)
        return []

    # An error before the stack is registered makes the SDK stop a gRPC server that is still starting, which
    # crashes the program without a message.
    stack = pulumi.runtime.get_root_resource()
    return pulumi.ResourceOptions(depends_on=stack.urn.apply(check)) if stack else None
