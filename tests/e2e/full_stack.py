"""The stack of `Pulumi.dev-full.yaml` under another name, with its images ready first."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from settings import Settings, parse, stack_file
from tests.e2e.cloud import bring_images
from tests.e2e.docker_keys import merged
from tests.e2e.stack import ROOT, Stack, temporary_stack


@contextmanager
def full_stack(name: str, directory: Path, keys: Mapping[str, Any] | None = None) -> Iterator[Stack]:
    """Yield the stack as the checkout has it, on the cloud and with the key of a test; the sandbox is up.

    keys: sections of its configuration with further keys, or with others.
    """
    config = merged(stack_file.read(ROOT / "Pulumi.dev-full.yaml"), keys or {})
    bring_images(*images_of(config), timeout=2700)
    del config["cloud"]
    with temporary_stack(name, directory, **config) as made:
        yield made


def images_of(config: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the images of this configuration, which may enable more than the checkout's."""
    settings = parse(config, "dev-full", ROOT)
    assert isinstance(settings, Settings), settings
    return settings.images
