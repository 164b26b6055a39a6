"""The two stacks of Pulumi.prod.yaml.example, edited as its comments say."""

import re
from pathlib import Path

EXAMPLE = Path(__file__).resolve().parents[1] / "Pulumi.prod.yaml.example"


def on_softlayer() -> str:
    return EXAMPLE.read_text()


def on_existing_servers() -> str:
    """Return the example with part 1 uncommented and part 2 deleted."""
    first, _, third = re.split(r"(?m)^(?=  # [23]\. )", EXAMPLE.read_text())
    return uncommented(first, "galera-swarm:servers") + third


def uncommented(text: str, key: str) -> str:
    """Return the text with the commented-out `key:` and the lines below it in effect."""
    block = re.search(rf"(?m)^ *#{key}:\n(?: *#  .*\n)+", text)
    assert block, f"the example has no #{key}:"
    return text.replace(block[0], re.sub(r"(?m)^( *)#", r"\1", block[0]))
