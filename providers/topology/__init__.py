"""Refuses changes that would cost a quorum, by first comparing the deployed topology with the new one."""

from providers.topology.budget import moves
from providers.topology.guard import (
    KeptCopies,
    ServerIdentity,
    TopologyArgs,
    TopologyGuard,
    TopologyGuardArgs,
    TopologyGuardProvider,
)
from providers.topology.settled import TopologySettled, TopologySettledArgs, TopologySettledProvider
from providers.topology.verdict import Topology
