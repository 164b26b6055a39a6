"""The minimal Debian systems on which images.py builds the sandbox's images.

They are pulled, or built with mmdebstrap if no registry answers, and get this machine's apt configuration.
"""

import os
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Iterable
from pathlib import Path

from galera_swarm.sandbox.nodes import apt
from galera_swarm.sandbox.nodes.docker_cli import Docker, last_line
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import RELEASES, SOURCES, Release, content_hash
from galera_swarm.sandbox.nodes.layout import CONTENT_LABEL, Layout
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.sandbox.nodes.pulls import Pulls

BUILD_SECONDS = 1800.0
BASE_SECONDS = 25.0
"""What mmdebstrap usually takes."""
LEFT_OUT = ("man", "doc", "info", "locale")
KEYS = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
"""Debian's keyring, both here and in the new system. Ubuntu's apt does not trust it by default."""


class BaseSystems:
    """The base image of each release, built when the first image needs it."""

    def __init__(self, docker: Docker, layout: Layout, progress: Progress) -> None:
        self._docker = docker
        self._layout = layout
        self._progress = progress
        self._locks = {release: threading.Lock() for release in RELEASES}
        self._installing = threading.Lock()

    def ensure(self, release: Release) -> tuple[str, dict[str, str]]:
        """Return the image to build on, and the environment in which a build finds packages.

        Raises HostError.
        """
        with (
            self._locks[release],
            tempfile.TemporaryDirectory(dir=self._layout.state, prefix="base.") as directory,
        ):
            config, context = apt.config_for(release), Path(directory, "context")
            shutil.copytree(SOURCES / "debian", context)
            for name, content in config.files.items():
                path = context / "apt" / name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content)
            tag = f"galera-swarm-{release.name}:{content_hash(context)}"
            if self._docker.inspect("image", tag) is None:
                self._ensure_stock(release, config)
                self._docker.run(
                    "build",
                    "--quiet",
                    f"--label={CONTENT_LABEL}=base",
                    f"--build-arg=BASE={release.base}",
                    f"--tag={tag}",
                    str(context),
                    purpose=f"build the image {tag}",
                    timeout_seconds=BUILD_SECONDS,
                )
            return tag, dict(config.proxies)

    def _ensure_stock(self, release: Release, config: apt.AptConfig) -> None:
        if self._docker.inspect("image", release.base) is None:
            pulls = Pulls(self._docker, self._layout, self._progress)
            if pulls.pull(release.base) is not None:
                self._make(release, config)

    def _install_mmdebstrap(self, release: Release) -> None:
        """Install mmdebstrap on demand; a machine that reaches a registry never depends on its apt."""
        reason = "this machine has no apt"
        if shutil.which("apt-get"):
            with self._progress.during("installing mmdebstrap"):
                # The update fails if any source is dead, so only the installation decides.
                for words in (["update"], ["install", "-y", "--no-install-recommends", "mmdebstrap"]):
                    done = subprocess.run(
                        ["apt-get", "-q", "-oDPkg::Lock::Timeout=300", *words],
                        env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"},
                        stdin=subprocess.DEVNULL,
                        capture_output=True,
                        check=False,
                    )
            if done.returncode == 0:
                return
            reason = last_line(done.stderr)
        message = (
            f"The image {release.base} can neither be pulled nor built, since mmdebstrap is missing "
            f"({reason}); install it with 'apt-get install mmdebstrap'."
        )
        raise HostError(message)

    def _make(self, release: Release, config: apt.AptConfig) -> None:
        """Build a minimal Debian system with mmdebstrap, and import it under the stock image's name."""
        with self._installing:
            if shutil.which("mmdebstrap") is None:
                self._install_mmdebstrap(release)
        with (
            self._progress.during(f"building {release.base} with mmdebstrap", BASE_SECONDS),
            tempfile.TemporaryDirectory(dir=self._layout.state, prefix="base.") as directory,
        ):
            archive, sources = Path(directory, "base.tar"), Path(directory, "sources.list")
            sources.write_text(config.lines_signed_by(KEYS if KEYS.exists() else None))
            # apt may be set to bypass the environment's proxy for a mirror.
            others = {name: value for name, value in os.environ.items() if name not in apt.PROXY_VARIABLES}
            done = subprocess.run(
                mmdebstrap_command(release, archive, sources, config.settings),
                env={**others, **config.proxies},
                capture_output=True,
                check=False,
                timeout=BUILD_SECONDS,
            )
            if done.returncode != 0:
                raise HostError(_explained(release, config, done.stderr))
            self._docker.run(
                "import",
                f"--change=LABEL {CONTENT_LABEL}=base",
                '--change=CMD ["bash"]',
                str(archive),
                release.base,
                purpose=f"import {release.base}",
                timeout_seconds=300.0,
            )


def mmdebstrap_command(
    release: Release, archive: Path, sources: Path, settings: Iterable[str] = ()
) -> list[str]:
    """Return the command that writes the base system to `archive`; apt's settings apply only to it."""
    return [
        "mmdebstrap",
        "--variant=minbase",
        '--aptopt=APT::Install-Recommends "false"',
        *(f"--aptopt={setting}" for setting in settings),
        '--customize-hook=rm "$1"/etc/apt/apt.conf.d/99mmdebstrap',
        # As in the stock image: after a crash, the image is simply built again.
        "--dpkgopt=force-unsafe-io",
        *left_out(LEFT_OUT),
        release.name,
        str(archive),
        str(sources),
    ]


def left_out(names: Iterable[str]) -> list[str]:
    """Return options that keep documentation out, all but the licences."""
    excluded = [f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in names]
    return [*excluded, "--dpkgopt=path-include=/usr/share/doc/*/copyright"]


def _explained(release: Release, config: apt.AptConfig, output: bytes) -> str:
    """Return why the base system could not be built, and the remedy."""
    prefix = f"Cannot build {release.base} from {config.hosts}"
    # apt 3 and newer print the second message.
    if b"NO_PUBKEY" in output or b"Missing key" in output:
        return (
            f"{prefix}: this machine has no keys of Debian {release.name}; "
            "run 'apt-get install debian-archive-keyring', which brings them up to date."
        )
    # mmdebstrap's last line only says that it failed.
    errors = [line for line in output.decode(errors="replace").splitlines() if line.startswith("E: ")]
    reason = errors[0].removeprefix("E: ") if errors else last_line(output)
    return f"{prefix} ({reason}); check the network, and this machine's apt sources."
