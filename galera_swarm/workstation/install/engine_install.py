"""The setup step that provides Pulumi ("the engine") and its Python language host.

They come from PATH if new enough, or else from the official release. They are built from Go modules only
where the download site cannot be reached, or on request.
"""

import functools
import hashlib
import http.client
import os
import platform
import re
import shutil
import ssl
import subprocess
import tarfile
import tempfile
import urllib.error
import urllib.request
from io import BytesIO
from pathlib import Path

from galera_swarm.workstation.checkout import BIN, LANGUAGE_HOST_VERSION, SOURCE, engine_version
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install.go_modules import build, module_directory, require_go
from galera_swarm.workstation.install.steps import Step, fingerprint

ENGINE = "pulumi"
LANGUAGE_HOST = "pulumi-language-python"
#: Scripts that the language host and dynamic resources start.
COMPANIONS = ("pulumi-language-python-exec", "pulumi-resource-pulumi-python")
#: An environment variable: build Pulumi and its plugins although the download site answers.
BUILD_REQUEST = "GALERA_SWARM_BUILD_PULUMI"
_DOWNLOADS = "https://get.pulumi.com"
_RELEASES = "https://github.com/pulumi/pulumi/releases/download"
_REACHABLE_SECONDS = 4
_ENGINE_MODULE = SOURCE / "tools" / "engine"
_LANGUAGE_MODULE = SOURCE / "tools" / "language_python"
_VERSION_VARIABLE = "github.com/pulumi/pulumi/sdk/v3/go/common/version.Version"


def step() -> Step:
    """Return the step that provides Pulumi with everything that a Python program needs."""
    return Step(
        name="engine",
        what=f"Pulumi engine {engine_version()}",
        usual_seconds=210,
        key=lambda: fingerprint(engine_version(), _ENGINE_MODULE / "go.sum", _LANGUAGE_MODULE / "go.sum"),
        present=lambda: _complete(BIN) or usable_on_path() is not None,
        run=_install,
        needs=_require_a_source,
    )


def usable_on_path() -> Path | None:
    """Return a directory on PATH, outside the checkout, with a complete and new enough Pulumi."""
    for entry in os.environ.get("PATH", os.defpath).split(os.pathsep):
        directory = Path(entry) if entry else None
        if directory is None or directory.resolve() == BIN or not _complete(directory):
            continue
        done = subprocess.run(
            [str(directory / ENGINE), "version"], capture_output=True, text=True, check=False
        )
        if is_new_enough(done.stdout, engine_version()):
            return directory
    return None


def is_new_enough(found: str, wanted: str) -> bool:
    """Return whether a version is of the same major release as the wanted one, and not older."""
    return _numbers(found)[:1] == _numbers(wanted)[:1] and _numbers(found) >= _numbers(wanted)


def should_download(*sites: str) -> bool:
    """Return whether to use the published programs: a site answers, and no build was requested."""
    return os.environ.get(BUILD_REQUEST) != "1" and any(map(reachable, sites))


def download_failure(what: str, cause: object) -> ToolError:
    """Return the error for a failed download. A build never takes its place unasked."""
    message = f"Pulumi's download site answers, but downloading {what} failed: {cause}"
    remedy = f"run the command again; or set {BUILD_REQUEST}=1 to build a substitute with Go"
    return ToolError(message, remedy)


@functools.cache
def reachable(url: str) -> bool:
    """Return whether a server answers within a few seconds, even with an error, and no proxy forbids it."""
    try:
        with urllib.request.urlopen(url, timeout=_REACHABLE_SECONDS):  # noqa: S310 - constants of ours only
            return True
    except urllib.error.HTTPError as exc:
        return exc.code not in {403, 407}
    except (OSError, http.client.HTTPException) as exc:
        return isinstance(getattr(exc, "reason", None), ssl.SSLCertVerificationError)


def _numbers(version: str) -> tuple[int, ...]:
    found = re.search(r"(\d+)\.(\d+)\.(\d+)", version)
    return tuple(int(number) for number in found.groups()) if found else ()


def _complete(directory: Path) -> bool:
    return all(os.access(directory / name, os.X_OK) for name in (ENGINE, LANGUAGE_HOST, *COMPANIONS))


def _install() -> str:
    found = usable_on_path()
    if found is not None:
        return f"using the one in {found}"
    if not should_download(_DOWNLOADS):
        return _build()
    try:
        return _download()
    except (OSError, EOFError, tarfile.TarError, http.client.HTTPException) as exc:
        what = f"Pulumi from {_DOWNLOADS}, or its checksums from GitHub,"
        raise download_failure(what, exc) from exc


def _require_a_source() -> None:
    if usable_on_path() is None and not should_download(_DOWNLOADS):
        require_go()


def _fetch(url: str) -> bytes:
    with urllib.request.urlopen(url, timeout=30) as answer:  # noqa: S310 - constants of ours only
        return bytes(answer.read())


def _download() -> str:
    """Download the archive that Pulumi's installer would fetch; the installer itself needs curl."""
    machine = {"x86_64": "x64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
    version = engine_version()
    name = f"pulumi-v{version}-{platform.system().lower()}-{machine}.tar.gz"
    sums = _fetch(f"{_RELEASES}/v{version}/pulumi-{version}-checksums.txt").decode(errors="replace")
    packed = _fetch(f"{_DOWNLOADS}/releases/sdk/{name}")
    if [hashlib.sha256(packed).hexdigest(), name] not in map(str.split, sums.splitlines()):
        message = f"{name} does not match the release's checksum file, and was not installed"
        raise ToolError(message, "try again, or put a Pulumi that you trust on PATH")
    BIN.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=BIN) as unfinished, tarfile.open(fileobj=BytesIO(packed)) as archive:
        for member in archive:
            if member.isfile() and (content := archive.extractfile(member)):
                Path(unfinished, Path(member.name).name).write_bytes(content.read())
        for program in Path(unfinished).iterdir():
            program.chmod(0o755)
            program.replace(BIN / program.name)
    return "the official release"


def _build() -> str:
    version = f"-X {_VERSION_VARIABLE}=v{engine_version()}"
    build("engine", _ENGINE_MODULE, "github.com/pulumi/pulumi/pkg/v3/cmd/pulumi", BIN / ENGINE, version)
    host_version = f"-X {_VERSION_VARIABLE}=v{LANGUAGE_HOST_VERSION}"
    host_package = "github.com/pulumi/pulumi/sdk/v3/python/cmd/pulumi-language-python"
    build("engine", _LANGUAGE_MODULE, host_package, BIN / LANGUAGE_HOST, host_version)
    source = module_directory(_ENGINE_MODULE, "github.com/pulumi/pulumi/sdk/v3") / "python"
    for place, name in zip(("cmd", "dist"), COMPANIONS, strict=True):
        shutil.copyfile(source / place / name, BIN / name)
        (BIN / name).chmod(0o755)
    return f"NOT the official release: built from Go modules, with language host {LANGUAGE_HOST_VERSION}"
