"""The Pulumi program: load and validate the stack's configuration, then declare its resources."""

from pathlib import Path

import pulumi

from components.cloud_account import CLOUD_ACCOUNT
from components.image_tags import IMAGE_TAGS
from components.offer import show_offer
from components.stack import deploy
from galera_swarm.settings import load

root = Path(__file__).resolve().parent
settings = load(pulumi.get_stack(), root=root, extra_checks=(CLOUD_ACCOUNT, IMAGE_TAGS))
deploy(settings, on_plan=show_offer)
