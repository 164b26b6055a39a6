"""The stack's configuration, validated as a whole and passed to the program as frozen values.

`load` is the only reader of `pulumi.Config` in the program. It reports all problems in one message, before
anything is touched. `parse` does the same without the Pulumi engine.
"""

from galera_swarm.settings.load import load
from galera_swarm.settings.model import Member, Settings
from galera_swarm.settings.model.servers import Server
from galera_swarm.settings.parse import parse
from galera_swarm.settings.problems import Problem

__all__ = ["Member", "Problem", "Server", "Settings", "load", "parse"]
