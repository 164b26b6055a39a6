"""Resources of Consul: agents and their volumes, the ACL system, and the servers' DNS resolvers."""

from providers.consul.acl_provider import AclSystem, AclSystemArgs, AclSystemProvider, AclToken
from providers.consul.agent_provider import ROLE_LABEL, WorkingAgent, WorkingAgentArgs, WorkingAgentProvider
from providers.consul.agent_volume import AgentVolume, AgentVolumeArgs, AgentVolumeProvider
from providers.consul.cluster import WorkingConsul, WorkingConsulArgs, WorkingConsulProvider
from providers.consul.errors import ConsulError
from providers.consul.resolver import ServerResolver, ServerResolverArgs, ServerResolverProvider
from providers.consul.restart_check import (
    ServerRestartCheck,
    ServerRestartCheckArgs,
    ServerRestartCheckProvider,
)
