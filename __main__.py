"""The Pulumi program: load and validate the stack's configuration, then declare its resources."""

from pathlib import Path

import pulumi

from galera_swarm import CLOUD_ACCOUNT, IMAGE_TAGS, deploy, load, show_offer

root = Path(__file__).resolve().parent
settings = load(pulumi.get_stack(), root=root, extra_checks=(CLOUD_ACCOUNT, IMAGE_TAGS))
deploy(settings, on_plan=show_offer)
