"""HAProxy on every server, in front of the database and of the site."""

from components.load_balancer.component import LoadBalancer, declare_load_balancer
from components.load_balancer.config import WRITER_PORT
from components.load_balancer.site import SitePlan
from galera_swarm.settings.model.load_balancer import ALIAS

__all__ = ["ALIAS", "WRITER_PORT", "LoadBalancer", "SitePlan", "declare_load_balancer"]
