"""Builds Pulumi and its Docker plugin from Go modules, where setup cannot download them.

Their go.mod and go.sum are in this repository. `go mod tidy` is not run, since it would download test
dependencies for minutes.
"""

import os
import platform
import re
import shutil
import subprocess
from pathlib import Path

from galera_swarm.workstation.environment import go_caches
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import kept_builds
from galera_swarm.workstation.install.packages import candidate, install_command, missing
from galera_swarm.workstation.install.pruned_module import Change, LeftOut, pruned
from galera_swarm.workstation.install.steps import fingerprint, logged

#: From this release on, Go fetches the toolchain that a go.mod asks for by itself.
_FIRST_SELF_UPDATING = (1, 21)
#: The release of Go that the advice to download Go names.
_ANNOUNCED = "1.27.5"
_OF_THE_DISTRIBUTION = "/usr/bin/go"
#: Without -modcacherw, modules are read-only and `rm -rf` fails on the checkout. Setting GOFLAGS instead
#: would override what the user has set with `go env -w`.
_MODULES = ("-mod=readonly", "-modcacherw")
#: The linker strips debug information anyway; not generating it saves an eighth of the time.
_NO_DEBUGGING = "-dwarf=false"
#: Inlining is enabled only where Pulumi spends its time. Elsewhere (cloud SDKs, an OpenAPI parser) it costs a
#: quarter of the compile time and gains nothing.
_INLINED = (
    "std",
    "google.golang.org/grpc/...",
    "google.golang.org/protobuf/...",
    "github.com/pulumi/pulumi/sdk/...",
    "github.com/pulumi/pulumi/pkg/v3/resource/...",
)
#: The last pattern that matches a package wins.
_COMPILER = (
    f"-gcflags=all={_NO_DEBUGGING} -l",
    *(f"-gcflags={pattern}={_NO_DEBUGGING}" for pattern in _INLINED),
)
#: gRPC's direct path to Google Cloud Storage, for which Pulumi uses HTTP. It imports Envoy's protocol, a
#: twelfth of all the code.
_DIRECT_PATH = LeftOut("google.golang.org/grpc", "xds/googledirectpath")
#: The compiler is short-lived, so skipping garbage collection while memory lasts saves a tenth of the time.
_UNCOLLECTED = {"GOGC": "off", "GOMEMLIMIT": "1GiB"}


def build(name: str, module: Path, package: str, output: Path, version_flags: str, *changes: Change) -> None:
    """Build `package` of the module in directory `module` into `output`, which is replaced atomically.

    `version_flags` go to the linker. A cached build is reused. Raises ToolError if Go is missing, too old, or
    fails.
    """
    flags = ("-trimpath", *_MODULES, *_COMPILER, "-ldflags", f"-s -w {version_flags}")
    changed = (_DIRECT_PATH, *changes)
    files = sorted(file for file in module.rglob("*") if file.is_file())
    content = fingerprint(platform.system(), platform.machine(), package, *flags, repr(changed), *files)
    key = f"{output.name}-{content}"
    if kept_builds.take(key, output):
        return
    require_go()
    output.parent.mkdir(parents=True, exist_ok=True)
    unfinished = output.with_name(f".{output.name}.unfinished")
    with pruned(
        module,
        {changed_module: module_directory(module, changed_module.dependency) for changed_module in changed},
    ) as modfile:
        logged(
            name,
            *("go", "build", *flags, modfile, "-o", str(unfinished), package),
            cwd=module,
            env={**_environment(), **_UNCOLLECTED, "CGO_ENABLED": "0"},
        )
    unfinished.replace(output)
    kept_builds.keep(key, output)


def module_directory(module: Path, path: str) -> Path:
    """Return where Go keeps the source of the dependency `path` of the module in directory `module`."""
    require_go()
    # If the program came from the cache, the module has not been downloaded.
    logged("engine", "go", "mod", "download", "-modcacherw", path, cwd=module, env=_environment())
    done = subprocess.run(
        ["go", "list", *_MODULES, "-m", "-f", "{{.Dir}}", path],
        cwd=module,
        env={**os.environ, **_environment()},
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode != 0 or not done.stdout.strip():
        message = f"Go does not find the module {path}: {done.stderr.strip()}"
        raise ToolError(message)
    return Path(done.stdout.strip())


def require_go() -> None:
    """Raise ToolError, with the command that provides Go, if Go is missing or too old."""
    if shutil.which("go") is None:
        message = "Pulumi cannot be downloaded, and Go, which could build it, is not installed"
        raise ToolError(message, _install_go())
    text = subprocess.run(["go", "env", "GOVERSION"], capture_output=True, text=True, check=False).stdout
    if go_release(text) < _FIRST_SELF_UPDATING:
        message = f"Go {text.strip().removeprefix('go') or '(unknown)'} is too old to build Pulumi"
        raise ToolError(message, _install_go())


def go_release(text: str) -> tuple[int, ...]:
    """Return the major and minor number of `go1.22.4`; zeros if the text is not a version."""
    found = re.search(r"go(\d+)\.(\d+)", text)
    return tuple(int(number) for number in found.groups()) if found else (0, 0)


def _environment() -> dict[str, str]:
    return {"GOWORK": "off", **go_caches()}


def _install_go() -> str:
    """Return the command line that provides Go: the distribution's if new enough, else a download."""
    in_the_way = shutil.which("go") not in {None, _OF_THE_DISTRIBUTION}
    if not in_the_way and go_release(f"go{candidate('golang-go')}") >= _FIRST_SELF_UPDATING:
        return install_command(["go"])
    machine = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
    archive = f"go{_ANNOUNCED}.{platform.system().lower()}-{machine}.tar.gz"
    sudo = "" if os.geteuid() == 0 else "sudo "
    downloader = f"{install_command(['curl'])} && " if missing(["curl"]) else ""
    return (
        f"{downloader}curl -fsSL https://go.dev/dl/{archive} | {sudo}tar -C /usr/local -xz"
        " && export PATH=/usr/local/go/bin:$PATH"
    )
