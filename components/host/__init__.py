"""Host preparation: turns a newly delivered server into a Docker host that can join the swarm."""

from components.host.component import (
    EngineSettings,
    EngineSettingsArgs,
    Host,
    HostArgs,
    ImagePrefetch,
    ImagePrefetchArgs,
    KeptDirectory,
    KeptDirectoryArgs,
    Neighbours,
    NeighboursArgs,
    connection_to,
)
from components.host.plan import (
    DiskPlan,
    EnginePlan,
    ExistingPlan,
    Feature,
    Filesystem,
    FirewallPlan,
    HostEntry,
    HostFacts,
    HostPlan,
    TimePlan,
    required_features,
)
from components.host.scripts import settings_for
