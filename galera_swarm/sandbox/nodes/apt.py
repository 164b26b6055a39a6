"""Reads this machine's apt configuration (mirrors, proxy, CAs), for the sandbox's images and servers.

apt's own tools parse the files, whatever their format. Only Debian's main and security archives are used, for
every release, since a mirror carries them all. Mirrors that need a password are skipped, because images would
copy it to every server.
"""

import os
import re
import shlex
import subprocess
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from galera_swarm.sandbox.nodes.docker_cli import last_line
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import Release
from galera_swarm.sandbox.nodes.layout import PRIVATE_GATEWAY

DEBIAN = "http://deb.debian.org"
"""The fallback for a machine without apt, or without a Debian archive among its sources."""

PROXY_VARIABLES = ("http_proxy", "https_proxy")

CERTIFICATES = "/etc/apt/certificates.pem"
"""The path of this machine's CA certificates in an image, for mirrors with HTTPS."""
_BUNDLE = Path("/etc/ssl/certs/ca-certificates.crt")
_HELPER = "/usr/lib/apt/apt-helper"
_TARGET = "$(REPO_URI)\t$(RELEASE)\t$(LABEL)"
_SUITES = frozenset({"oldstable", "stable", "testing", "bullseye", "bookworm", "trixie", "forky", "duke"})
_CARRIED = ("Acquire::Allow", "Acquire::Check-", "Acquire::ForceIP", "Acquire::https::Verify-")
"""The settings that decide whether a mirror is reachable and trusted."""
_SNAPSHOT = re.compile(r"/\d{8}T\d{6}Z(/|$)")


@dataclass(frozen=True)
class Source:
    """One suite of an archive. `label` is the archive's own Label, known once its lists were fetched."""

    uri: str
    suite: str
    label: str | None = None


@dataclass(frozen=True)
class AptConfig:
    """The apt configuration with which another system fetches a release's packages as this machine would."""

    sources: tuple[Source, ...]
    settings: tuple[str, ...] = ()
    certificates: bytes = b""
    proxies: Mapping[str, str] = field(default_factory=dict, repr=False)
    """By environment variable. They may contain passwords, so they never become part of an image."""

    @property
    def hosts(self) -> str:
        """Return the mirrors' host names, for messages."""
        return ", ".join(dict.fromkeys(str(urlsplit(source.uri).hostname) for source in self.sources))

    @property
    def lines(self) -> str:
        """Return a sources.list."""
        return self.lines_signed_by(None)

    def lines_signed_by(self, keys: Path | None) -> str:
        """Return a sources.list that names the keyring.

        Snapshots expire, so their Valid-Until is not checked.
        """
        lines = []
        for each in self.sources:
            options = ["check-valid-until=no"] if _SNAPSHOT.search(each.uri) else []
            options += [f"signed-by={keys}"] if keys else []
            prefix = f"[{' '.join(options)}] " if options else ""
            lines.append(f"deb {prefix}{each.uri} {each.suite} main\n")
        return "".join(lines)

    @property
    def files(self) -> dict[str, bytes]:
        """Return what goes into an image, by its path below /etc/apt."""
        settings, found = list(self.settings), {"sources.list": self.lines.encode()}
        if self.certificates:
            settings.append(f'Acquire::https::CaInfo "{CERTIFICATES}";')
            found[CERTIFICATES.removeprefix("/etc/apt/")] = self.certificates
        found["apt.conf.d/90machine"] = "".join(f"{line}\n" for line in settings).encode()
        return found


def config_for(release: Release) -> AptConfig:
    """Return the apt configuration for a release. Raises HostError if apt cannot read its own files."""
    sources = debian_sources(_targets() or _targets("--no-release-info"), release)
    options, certificates = _options(), b""
    if any(source.uri.startswith("https:") for source in sources):
        bundle = Path(options.get("Acquire::https::CaInfo") or _BUNDLE)
        certificates = bundle.read_bytes() if bundle.is_file() else b""
    return AptConfig(
        sources=sources,
        settings=tuple(f'{key} "{value}";' for key, value in options.items() if key.startswith(_CARRIED)),
        certificates=certificates,
        proxies=_proxies(sources, options),
    )


def debian_sources(known: Collection[Source], release: Release) -> tuple[Source, ...]:
    """Return the suites of a release at the known mirrors, or else at Debian's own address.

    Third-party archives use Debian's suite names too. Without a label, an archive counts as Debian's if it
    also has an `-updates` suite.
    """
    places = {(each.uri, each.suite) for each in known}

    def is_main(each: Source) -> bool:
        if each.label is not None:
            return each.label == "Debian" and not each.suite.endswith("-updates")
        return each.suite in _SUITES and (each.uri, f"{each.suite}-updates") in places

    def is_security(each: Source) -> bool:
        if each.label is not None:
            return each.label == "Debian-Security"
        return each.suite.endswith("-security") and each.suite.removesuffix("-security") in _SUITES

    main = sorted(filter(is_main, known), key=lambda each: each.suite != release.name)
    security = sorted(filter(is_security, known), key=lambda each: not each.suite.startswith(release.name))
    if not main:
        main = [Source(f"{DEBIAN}/debian", release.name)]
        security = [Source(f"{DEBIAN}/debian-security", release.name)]
        places = {(main[0].uri, f"{release.name}-updates")}
    found = [Source(main[0].uri, release.name)]
    if (main[0].uri, f"{main[0].suite}-updates") in places:
        found.append(Source(main[0].uri, f"{release.name}-updates"))
    return (*found, *(Source(each.uri, f"{release.name}-security") for each in security[:1]))


def settings_on_server(release: Release) -> str:
    """Return apt's proxy settings for a server.

    A proxy on this machine's loopback is reached by the gateway.
    """
    if not any("proxy" in name.lower() for name in (*_options(), *os.environ)):
        return ""
    lines = []
    for variable, address in config_for(release).proxies.items():
        host = urlsplit(address).hostname or ""
        if host == "localhost" or host.startswith("127.") or host == "::1":
            address = address.replace(f"[{host}]" if ":" in host else host, PRIVATE_GATEWAY, 1)
        lines.append(f'Acquire::{variable.removesuffix("_proxy")}::Proxy "{address}";\n')
    return "".join(lines)


def _options() -> dict[str, str]:
    """Return apt's effective `Acquire` settings."""
    output = _run("apt-config", "dump", "--no-empty", "--format", "%f\t%v%n", "Acquire")
    return dict(line.split("\t", 1) for line in output.splitlines() if "\t" in line)


def _proxies(sources: Collection[Source], options: Mapping[str, str]) -> dict[str, str]:
    """Return the proxy for each protocol of the sources, found as apt finds it."""
    found = {}
    for source in sources:
        scheme = urlsplit(source.uri).scheme
        detected = re.search(r"Using proxy '([^']+)'", _run(_HELPER, "auto-detect-proxy", source.uri))
        proxy = (
            (detected and detected[1])
            or options.get(f"Acquire::{scheme}::Proxy")
            or options.get("Acquire::http::Proxy")
            or os.environ.get(f"{scheme}_proxy")
            or os.environ.get(f"{scheme.upper()}_PROXY")
        )
        if proxy and proxy != "DIRECT":
            found[f"{scheme}_proxy"] = proxy
    return found


def _targets(*options: str) -> list[Source]:
    """Return the sources whose lists apt has; with `--no-release-info` all of them, but without labels."""
    words = (
        "apt-get",
        "indextargets",
        *options,
        "--format",
        _TARGET,
        "Created-By: Packages",
        "Component: main",
    )
    found, logins = [], _logins()
    for line in dict.fromkeys(_run(*words).splitlines()):
        uri, suite, label = line.split("\t")
        uri = _first_mirror(uri)
        has_login = "@" in urlsplit(uri).netloc or uri.partition("://")[2].startswith(logins)
        if uri.startswith(("http:", "https:")) and not has_login:
            found.append(Source(uri.rstrip("/"), suite, None if label.startswith("$(") else label))
    return found


def _logins() -> tuple[str, ...]:
    """Return the URL prefixes, without the scheme, for which apt has a password (apt_auth.conf(5))."""
    output = _run("apt-config", "shell", "FILE", "Dir::Etc::netrc/f", "PARTS", "Dir::Etc::netrcparts/d")
    places = [Path(word.partition("=")[2]) for word in shlex.split(output)]
    files = [each for place in places for each in (place.glob("*.conf") if place.is_dir() else [place])]
    texts = [each.read_text(errors="replace") for each in files if each.is_file()]
    machines = [name for text in texts for name in re.findall(r"^\s*machine\s+(\S+)", text, re.MULTILINE)]
    return tuple(name.rpartition("://")[2] for name in machines)


def _first_mirror(uri: str) -> str:
    """Return the first address of a list of mirrors, which cloud images of Debian have in a file."""
    if not uri.startswith("mirror+file:"):
        return uri
    path = Path("/" + uri.removeprefix("mirror+file:").strip("/"))
    words = [line.split()[0] for line in path.read_text().splitlines() if line.strip() and line[0] != "#"]
    return words[0] if words else uri


def _run(*command: str) -> str:
    """Return the output of an apt program; empty if it is not installed. Raises HostError if it fails."""
    try:
        done = subprocess.run(command, capture_output=True, check=False, timeout=60)
    except FileNotFoundError:
        return ""
    if done.returncode != 0:
        message = f"This machine's apt cannot say where Debian's packages are: {last_line(done.stderr)}"
        raise HostError(message)
    return done.stdout.decode()
