"""The templates of a production stack."""

import re
from pathlib import Path

ON_EXISTING_SERVERS = Path(__file__).resolve().parents[1] / "Pulumi.prod.yaml.example"
ON_SOFTLAYER = ON_EXISTING_SERVERS.parent / "examples" / "softlayer.yaml"


def uncommented(text: str, key: str) -> str:
    """Return the text with the commented-out `key:` and the lines below it in effect."""
    block = re.search(rf"(?m)^ *#{key}:\n(?: *#  .*\n)+", text)
    assert block, f"the example has no #{key}:"
    return text.replace(block[0], re.sub(r"(?m)^( *)#", r"\1", block[0]))
