"""The images that the sandbox can build if no registry answers, and those of its own servers and registry.

Each is built by images.py from a directory of `sandbox/images`, usually on a release of Debian.
"""

import hashlib
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

SOURCES = Path(__file__).resolve().parents[1] / "images"


@dataclass(frozen=True)
class Release:
    """A release of Debian: its own name, and the code under which the cloud sells servers with it."""

    name: str
    os_code: str

    @property
    def base(self) -> str:
        """Return the image of its minimal system."""
        return f"debian:{self.name}-slim"


BOOKWORM = Release("bookworm", "DEBIAN_12_64")
TRIXIE = Release("trixie", "DEBIAN_13_64")
FORKY = Release("forky", "UBUNTU_24_64")
"""Debian's testing suite, a substitute for Ubuntu. Its versions move, so an image built from it may be newer
than its tag says."""
RELEASES = (BOOKWORM, TRIXIE, FORKY)


@dataclass(frozen=True)
class ImageSource:
    """An image, and the directory of `sandbox/images` that it can be built from.

    upstream: its name in registries and in the program; None for the sandbox's own images.
    release: where its packages come from, if any. modules: the subdirectory with its programs' go.mod.
    go_seconds: the usual time to build these programs on two cores.
    takes_image_argument: pass the name as the build argument IMAGE, for a source that serves several names.
    on: the image to build on, instead of the release's minimal system.
    """

    directory: str
    upstream: str | None = None
    release: Release | None = BOOKWORM
    modules: str | None = None
    go_seconds: float | None = None
    takes_image_argument: bool = False
    on: ImageSource | None = None

    @property
    def path(self) -> Path:
        """Return the source directory."""
        return SOURCES / self.directory

    @property
    def content(self) -> str:
        """Return a 12-digit hash of the names, modes and contents of the source's files."""
        own = content_hash(self.path)
        return own[:6] + self.on.content[:6] if self.on else own

    @property
    def tag(self) -> str:
        """Return the name of the image on this machine."""
        return self.upstream or f"{self.repository}:{self.content}"

    @property
    def repository(self) -> str:
        """Return the name, without a tag, of one of the sandbox's own images."""
        generation = "" if self.release in (BOOKWORM, None) else f"-{self.release.name}"
        return f"galera-swarm-{self.directory}{generation}"


NODES = {release: ImageSource("node", release=release) for release in RELEASES}
"""The servers with each release. The newest has the Rust coreutils, as Ubuntu has since 25.10."""
NODES[FORKY] = ImageSource("uutils", release=FORKY, on=NODES[FORKY])
SYSTEMD_NODE = ImageSource("node-systemd", on=NODES[BOOKWORM])
"""Debian 12, since the systemd of Debian 13 refuses to boot on a machine with cgroups v1."""
VIRTUAL_MACHINE = ImageSource("vm", release=TRIXIE, on=NODES[TRIXIE])
REGISTRY = ImageSource("registry", release=TRIXIE)
DATABASE = ImageSource("mariadb", "mariadb:11.8", TRIXIE)
DATABASE_ON_UUTILS = ImageSource(
    "uutils", "mariadb:11.8-uutils", TRIXIE, on=ImageSource("mariadb", release=TRIXIE)
)
"""Not an official image: it imitates those of MariaDB 12, which are based on Ubuntu 26.04."""
SERVICES = (
    DATABASE,
    ImageSource("mariadb", "mariadb:10.11"),
    DATABASE_ON_UUTILS,
    ImageSource("haproxy", "haproxy:3.2", FORKY),
    ImageSource("haproxy", "haproxy:3.0", TRIXIE),
    ImageSource("haproxy", "haproxy:2.6"),
    ImageSource("wordpress", "wordpress:7.1-apache", TRIXIE, takes_image_argument=True),
    ImageSource("wordpress", "wordpress:6.8-apache", TRIXIE),
    ImageSource("wordpress", "wordpress:6.1-apache"),
    # A cluster of 3.6 has to be at 3.6.11 or later before its members become 3.7, one after another.
    *(
        ImageSource("etcd", f"quay.io/coreos/etcd:v{version}", None, modules=version, go_seconds=60.0)
        for version in ("3.7.4", "3.6.17", "3.6.6")
    ),
    # Contains 1.14, the last release whose dependencies are all open source.
    *(
        ImageSource("consul", f"hashicorp/consul:{version}", modules=".", go_seconds=240.0)
        for version in ("2.1", "1.19.2")
    ),
    ImageSource("python", "python:3.13-slim", TRIXIE),
    ImageSource("python", "python:3.11-slim"),
    ImageSource("aerospike", "aerospike/aerospike-server:8.1.2.3", takes_image_argument=True),
    ImageSource("aerospike", "aerospike/aerospike-server-enterprise:8.1.2.3", takes_image_argument=True),
    *(
        ImageSource(directory, image, release, takes_image_argument=True)
        # The current default tag, then the former one, which older stacks keep. v3.13.2 contains 3.5.
        for directory, repository, *tags in (
            ("restic", "restic/restic", "0.19.1", "0.18.0"),
            ("restic", "restic/rest-server", "0.14.0", "0.13.0"),
            ("prometheus", "prom/prometheus", "v3.13.2", "v2.53.3"),
            ("prometheus", "prom/mysqld-exporter", "v0.19.0", "v0.17.2"),
            ("prometheus", "prom/node-exporter", "v1.11.1", "v1.9.0"),
            ("prometheus", "prom/alertmanager", "v0.33.1", "v0.28.1"),
        )
        for image, release in ((f"{repository}:{tags[0]}", FORKY), (f"{repository}:{tags[1]}", TRIXIE))
    ),
    ImageSource("grafana", "grafana/grafana:13.3.2", TRIXIE),
    # For examples/mediawiki.
    ImageSource("mediawiki", "mediawiki:1.43", TRIXIE),
    ImageSource("caddy", "caddy:2", FORKY),
)
"""The images that the program's services use; the local registry serves those that were asked for."""


def has_source(name: str) -> bool:
    """Return whether the image can be built."""
    return any(source.upstream == name for source in SERVICES)


def sources_of(names: Collection[str], served: Collection[str] = ()) -> list[ImageSource]:
    """Return the sources of those of the named images that have one.

    A stack always has a database, so the default one is added unless another is named or already `served`.
    """
    found = [source for source in SERVICES if source.upstream in names]
    databases = {source.upstream for source in SERVICES if source.directory == DATABASE.directory}
    return found if databases & {*names, *served} else [DATABASE, *found]


def release_of(os_code: str) -> Release:
    """Return the release that an order for this OS gets; Debian 12 if the sandbox does not have the OS."""
    return next((release for release in RELEASES if release.os_code == os_code), BOOKWORM)


def content_hash(directory: Path) -> str:
    """Return a short hash of every file below the directory, with its path and whether it is executable."""
    digest = hashlib.sha256()
    # pip compiles the Python files of the images too.
    for path in sorted(each for each in directory.rglob("*") if each.is_file() and each.suffix != ".pyc"):
        executable = bool(path.stat().st_mode & 0o100)
        digest.update(f"{path.relative_to(directory)}\0{executable}\0{path.stat().st_size}\0".encode())
        digest.update(path.read_bytes())
    return digest.hexdigest()[:12]
