"""The MediaWiki example stays short, and runs in the sandbox."""

import yaml

from galera_swarm.sandbox.nodes.image_sources import has_source
from tests.unit.docs.pages import ROOT


def test_the_compose_file_is_short_and_the_tutorial_provides_its_images() -> None:
    text = (ROOT / "examples/mediawiki/compose.yaml").read_text()
    assert len(text.splitlines()) < 60
    for service in yaml.safe_load(text)["services"].values():
        assert has_source(service["image"])
        assert f"--image {service['image']}" in (ROOT / "docs/tutorial/mediawiki.md").read_text()
