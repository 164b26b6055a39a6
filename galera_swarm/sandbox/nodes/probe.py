"""Finds the container options (a profile) with which the sandbox's servers can run Docker on this machine.

A throw-away container tries each profile, and reports the kernel features that it can use. The result is
cached until the machine reboots, or Docker or the server image changes.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.errors import DockerError, HostError
from galera_swarm.sandbox.nodes.guest import GuestProfile, machine_arguments
from galera_swarm.sandbox.nodes.host_facts import HostFacts, candidates
from galera_swarm.sandbox.nodes.layout import Layout

NEEDED_FEATURES = ("mount", "cgroups", "devices", "overlayfs", "bridge", "veth", "vxlan")
OPTIONAL_FEATURES: Mapping[str, str] = {
    "btrfs": "host.dataDisk.filesystem btrfs",
    "xfs": "host.dataDisk.filesystem xfs",
    "device-mapper": "host.dataDisk.filesystem lvm-btrfs",
    "ipvs": "endpoint mode vip and the ingress mesh",
    "esp": "an encrypted overlay network",
}
"""Features that a server may lack, and the settings that are then unavailable."""


def try_profile(docker: Docker, layout: Layout, profile: GuestProfile, image: str) -> dict[str, bool]:
    """Return what a container with this profile can do, by the image's own check.

    Raises DockerError when none starts.
    """
    output = docker.run(
        "run",
        "--rm",
        f"--label={layout.label}",
        "--network=none",
        *machine_arguments(profile),
        *(["--volume=/lib/modules:/lib/modules:ro"] if Path("/lib/modules").is_dir() else []),
        "--entrypoint=/usr/local/sbin/node-check",
        image,
        purpose="test a server's privileges",
    )
    return features_of(output)


def features_of(output: str) -> dict[str, bool]:
    """Parse the output of `node-check`, whose lines are `yes FEATURE` or `no FEATURE`."""
    words = [line.split() for line in output.splitlines()]
    return {line[1]: line[0] == "yes" for line in words if len(line) == 2 and line[0] in ("yes", "no")}


def lacking_features(features: Mapping[str, bool]) -> list[str]:
    """Return the needed features that are not there."""
    return [name for name in NEEDED_FEATURES if not features.get(name, False)]


def choose_profile(
    docker: Docker, layout: Layout, facts: HostFacts, image: str, *, fresh: bool = False
) -> tuple[GuestProfile, dict[str, bool]]:
    """Return the first profile that works, and its features. Raises HostError with what is missing.

    `fresh` ignores the cached result.
    """
    key = _identity(facts, image)
    remembered = None if fresh else _remembered(layout, key)
    if remembered is not None:
        return remembered
    refusals = []
    for profile in candidates(facts):
        name = "--privileged" if profile.privileged else "the capability set"
        try:
            features = try_profile(docker, layout, profile, image)
        except DockerError as exc:
            refusals.append(f"with {name}: {exc}")
            continue
        lacking = lacking_features(features)
        if not lacking:
            _remember(layout, key, profile, features)
            return profile, features
        refusals.append(f"with {name} there is no {', '.join(lacking)}")
    reasons = "; ".join(refusals)
    message = f"This machine's containers cannot be servers ({reasons}); use a machine or VM of its own."
    raise HostError(message)


def _identity(facts: HostFacts, image: str) -> str:
    boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    # The tag is the hash of the source, which the images of all releases share.
    return f"{boot} {facts.engine} {image.partition(':')[2]} {','.join(sorted(facts.missing_capabilities))}"


def _remember(layout: Layout, key: str, profile: GuestProfile, features: Mapping[str, bool]) -> None:
    layout.state.mkdir(parents=True, exist_ok=True)
    content = {"key": key, "profile": asdict(profile), "features": dict(features)}
    layout.host_report.write_text(json.dumps(content, indent=2))


def _remembered(layout: Layout, key: str) -> tuple[GuestProfile, dict[str, bool]] | None:
    if not layout.host_report.exists():
        return None
    content = json.loads(layout.host_report.read_text())
    if content.get("key") != key:
        return None
    profile = content["profile"] | {"withheld": tuple(content["profile"]["withheld"])}
    return GuestProfile(**profile), content["features"]
