"""Resources of the load balancers: their readiness check, and the virtual IP."""

from providers.load_balancer.errors import LoadBalancerError
from providers.load_balancer.serving_provider import (
    ServingBalancer,
    ServingBalancerArgs,
    ServingBalancerProvider,
)
from providers.load_balancer.virtual_ip_provider import VirtualIp, VirtualIpArgs
