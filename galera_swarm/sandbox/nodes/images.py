"""Provides the sandbox's images: pulled if a registry answers, else built from `sandbox/images/<name>`.

A built image has the hash of its source as a label (the sandbox's own also as their tag), so a second `up`
rebuilds nothing. Images are shared by all sandboxes of the machine and slow to build, so `down` keeps them
unless it is given `--images`.
"""

import os
import tempfile
import threading
from collections import defaultdict
from collections.abc import Collection
from pathlib import Path

from galera_swarm.sandbox.nodes.base_system import BUILD_SECONDS, BaseSystems
from galera_swarm.sandbox.nodes.docker_cli import Docker, last_line
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.go_programs import build_context
from galera_swarm.sandbox.nodes.image_sources import (
    BOOKWORM,
    NODES,
    RELEASES,
    SERVICES,
    ImageSource,
    release_of,
)
from galera_swarm.sandbox.nodes.layout import CONTENT_LABEL, Layout
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.sandbox.nodes.pulls import Pulls

STOCK_ONLY = "GALERA_SWARM_STOCK_IMAGES"
"""An environment variable: use only the published service images, and fail rather than build them."""

_NAMELESS = "<none>:<none>"
"""Docker's name for an image that has lost its tag to a newer one."""


class Images:
    """Pulls, builds and removes images in this machine's Docker."""

    def __init__(self, docker: Docker, layout: Layout, progress: Progress) -> None:
        self._docker = docker
        self._layout = layout
        self._progress = progress
        self._pulls = Pulls(docker, layout, progress)
        self._bases = BaseSystems(docker, layout, progress)
        self._making: defaultdict[str, threading.Lock] = defaultdict(threading.Lock)

    def ensure(self, source: ImageSource) -> str:
        """Pull or build the image unless it is there, and return its name. Raises HostError."""
        with self._making[source.tag]:
            return self._ensure(source)

    def _ensure(self, source: ImageSource) -> str:
        stock_only = bool(source.upstream and os.environ.get(STOCK_ONLY))
        record = self._docker.inspect("image", source.tag)
        label = record and (record["Config"].get("Labels") or {}).get(CONTENT_LABEL)
        # An image without the label was pulled or loaded, and is never rebuilt.
        if record is not None and (label is None or (label == source.content and not stock_only)):
            return source.tag
        if source.upstream and (record is None or stock_only) and self._pulls.pull(source.upstream) is None:
            return source.tag
        if stock_only:
            message = (
                f"the image {source.tag} cannot be pulled, and with {STOCK_ONLY} set nothing is built in its"
                " place: run this where its registry answers, or unset the variable"
            )
            raise HostError(message)
        if source.modules is not None:
            self._build_with_go(source)
        else:
            self._build(source, source.path)
        if record is not None:
            self._remove_replaced(record["Id"])
        return source.tag

    def node(self, os_code: str) -> str:
        """Return the server image for that OS, built on first use. Raises HostError."""
        return self.ensure(NODES[release_of(os_code)])

    def nodes(self, os_codes: Collection[str]) -> list[ImageSource]:
        """Return the server images for these systems; without any, an existing one, or Debian 12's."""
        asked = list(dict.fromkeys(NODES[release_of(code)] for code in os_codes))
        present = (each for each in NODES.values() if self._docker.inspect("image", each.tag) is not None)
        return asked or [next(present, NODES[BOOKWORM])]

    def has(self, name: str) -> bool:
        """Return whether the image is on this machine."""
        return self._docker.inspect("image", name) is not None

    def fetch(self, name: str) -> str:
        """Pull an image that has no source here. Raises HostError, which lists the buildable versions."""
        if self.has(name):
            return name
        reason = self._pulls.pull(name)
        if reason is None:
            return name
        repository = name.partition(":")[0]
        others = [each.tag for each in SERVICES if each.tag.partition(":")[0] == repository]
        here = f"only {', '.join(others)} can be built here" if others else "it cannot be built here"
        message = (
            f"No registry serves {name} ({reason}), and {here}; name another in the stack's configuration,"
            " or load this one into this machine's Docker with 'docker load'."
        )
        raise HostError(message)

    def remove(self) -> list[str]:
        """Remove every image that was built or pulled here and is not used; returns their names."""
        lines = self._docker.listed(
            "image",
            "ls",
            "--format={{.Repository}}:{{.Tag}} {{.ID}}",
            f"--filter=label={CONTENT_LABEL}",
            purpose="list the built images",
        )
        built = [id_ if name == _NAMELESS else name for name, id_ in map(str.split, lines) if _is_ours(name)]
        fetched = self._layout.fetched.read_text().splitlines() if self._layout.fetched.exists() else []
        removed = [name for name in dict.fromkeys([*built, *fetched]) if self._remove_one(name)]
        self._layout.fetched.unlink(missing_ok=True)
        return removed

    def _remove_one(self, name: str) -> bool:
        done = self._docker.attempt(
            "image", "rm", name, purpose=f"remove the image {name}", timeout_seconds=120.0
        )
        if done.returncode != 0:
            self._progress.show(f"the image {name} stays: {last_line(done.stderr)}")
        return done.returncode == 0

    def _build_with_go(self, source: ImageSource) -> None:
        with tempfile.TemporaryDirectory(dir=self._layout.state, prefix="build.") as directory:
            what = f"building the programs of {source.tag} from Go modules"
            with self._progress.during(what, source.go_seconds):
                build_context(source, Path(directory))
            self._build(source, Path(directory))

    def _build(self, source: ImageSource, context: Path) -> None:
        base, environment = self._bases.ensure(source.release) if source.release else ("scratch", {})
        if source.on:
            base = self.ensure(source.on)
        with self._progress.during(f"building {source.tag}"):
            self._docker.run(
                "build",
                "--quiet",
                "--network=host",
                f"--label={CONTENT_LABEL}={source.content}",
                f"--tag={source.tag}",
                *([f"--build-arg=BASE={base}"] if source.release else []),
                # Without a value, so that Docker takes it from the environment and does not store it.
                *(f"--build-arg={name}" for name in environment),
                *([f"--build-arg=IMAGE={source.tag}"] if source.takes_image_argument else []),
                str(context),
                purpose=f"build the image {source.tag}",
                environment=environment,
                timeout_seconds=BUILD_SECONDS,
            )
        self._progress.show(f"built {source.tag}")
        if source.upstream is None:
            self._remove_outdated(source)

    def _remove_replaced(self, id_: str) -> None:
        """Remove the image that had the name before, unless it has another one or a container uses it."""
        former = self._docker.inspect("image", id_)
        if former is not None and not former.get("RepoTags"):
            self._docker.attempt("image", "rm", id_, purpose=f"remove the image {id_}")

    def _remove_outdated(self, source: ImageSource) -> None:
        """Remove the images that were built from older source, unless a container still uses them."""
        purpose = f"list the images of {source.repository}"
        for name in self._docker.listed(
            "image", "ls", "--format={{.Repository}}:{{.Tag}}", source.repository, purpose=purpose
        ):
            if name != source.tag:
                self._docker.attempt("image", "rm", name, purpose=f"remove the image {name}")


def _is_ours(name: str) -> bool:
    """Return whether the name is one of the sandbox's.

    The label is not enough, since derived images inherit it.
    """
    known = {_NAMELESS, *(source.tag for source in SERVICES), *(release.base for release in RELEASES)}
    return name in known or name.startswith("galera-swarm-")
