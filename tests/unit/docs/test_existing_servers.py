"""The page about existing servers can be followed in the sandbox."""

import re

import yaml

from tests.unit.docs.pages import ROOT
from tests.unit.settings.config import sound

PAGE = (ROOT / "docs/how-to/existing-servers.md").read_text()


def test_the_sandbox_is_started_with_every_image_of_the_example() -> None:
    """`up` does not supply them, since it cannot tell that these servers are the sandbox's."""
    example = yaml.safe_load(re.findall(r"(?s)```yaml\n(.*?)```", PAGE)[0])["config"]["galera-swarm:servers"]
    servers = [{"name": server["name"], "host": server["host"]} for server in example["existing"]]
    needed = sound({"servers": {"existing": servers}}).images
    assert sorted(re.findall(r"--image (\S+)", PAGE)) == sorted(needed)
