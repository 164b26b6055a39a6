"""The names that `from galera_swarm import …` offers. Every later release keeps them."""

from components.cloud_account import CLOUD_ACCOUNT
from components.container_parts import NO_HEALTH_CHECK, Health, Volume
from components.deployment import Address, DatabaseAccess, Deployment
from components.image_tags import IMAGE_TAGS
from components.offer import show_offer
from components.stack import deploy
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import Port, ReadinessCheck, SwarmService, SwarmServiceArgs
from galera_swarm.settings import Settings, load
from providers.secrets import RandomPassword, RandomPasswordArgs

__all__ = [
    "CLOUD_ACCOUNT",
    "IMAGE_TAGS",
    "NO_HEALTH_CHECK",
    "Address",
    "DatabaseAccess",
    "Deployment",
    "Health",
    "Port",
    "RandomPassword",
    "RandomPasswordArgs",
    "ReadinessCheck",
    "Settings",
    "SwarmFile",
    "SwarmFileArgs",
    "SwarmService",
    "SwarmServiceArgs",
    "Volume",
    "deploy",
    "load",
    "show_offer",
]
