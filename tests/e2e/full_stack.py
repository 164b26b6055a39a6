"""The stack of `Pulumi.dev-full.yaml` under another name, with its images ready first."""

import re
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from galera_swarm.settings import Settings, parse, stack_file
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


#: What `status` shows for a service that is degraded.
DEGRADED = re.compile(
    r"does not answer|unreachable|not running|no leader|unhealthy|learner|apart|answers [45]\d\d|starting"
    r"|\bnone\b|\b0/[1-9]|NOSPACE|CORRUPT|expired|renewal due|not seen"
)


def status(stack: Stack) -> subprocess.CompletedProcess[str]:
    """Run `make status` for the stack."""
    command = [str(ROOT / "tools" / "cli"), "status", "--stack", stack.name]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=120, check=False)


def is_whole(shown: subprocess.CompletedProcess[str]) -> bool:
    """Return whether all members are Synced and no other service is degraded."""
    return shown.returncode == 0 and not DEGRADED.search(shown.stdout)
