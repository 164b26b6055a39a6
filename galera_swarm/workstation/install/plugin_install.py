"""The setup step that installs Pulumi's plugins `docker` and `command` into the project's PULUMI_HOME.

Where no download site can be reached, or on request, it installs our substitutes for them.
"""

import shlex
import shutil
from pathlib import Path

from galera_swarm.workstation.checkout import BUILT_PLUGINS, PULUMI_HOME, SOURCE, VENV, plugin_versions
from galera_swarm.workstation.environment import engine_environment
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install.engine_install import download_failure, should_download
from galera_swarm.workstation.install.go_modules import build
from galera_swarm.workstation.install.pruned_module import Extended, LeftOut
from galera_swarm.workstation.install.steps import Step, fingerprint, logged

SUBSTITUTES = (
    "NOT the published plugins: these are galera-swarm's substitutes under the same names. To replace them"
    " once Pulumi's download site answers:  rm .tools/stamps/{engine,plugins}; galera-swarm setup"
)
#: Pulumi tries GitHub, and its own server if GitHub rate-limits it.
_SOURCES = ("https://get.pulumi.com", "https://api.github.com")
_DOCKER_MODULE = SOURCE / "tools" / "plugins" / "docker"
#: The buildx driver for Kubernetes. It imports Kubernetes' API, half of all the code.
_KUBERNETES = LeftOut("github.com/docker/buildx", "driver/kubernetes")
_COMMAND_ENTRY = SOURCE / "tools" / "plugins" / "command" / "__main__.py"


def step() -> Step:
    """Return the step that installs both plugins where Pulumi looks for them."""
    return Step(
        name="plugins",
        what="Pulumi plugins " + " and ".join(f"{name} {version}" for name, version in _wanted()),
        usual_seconds=100,
        key=lambda: fingerprint(
            str(SOURCE), repr(_wanted()), _DOCKER_MODULE / "go.sum", _DOCKER_MODULE / "main.go"
        ),
        present=_present,
        run=_install,
    )


def _wanted() -> list[tuple[str, str]]:
    return sorted(plugin_versions().items())


def _present() -> bool:
    return all(_program(name, version).exists() for name, version in _wanted())


def _program(name: str, version: str) -> Path:
    return PULUMI_HOME / "plugins" / f"resource-{name}-v{version}" / f"pulumi-resource-{name}"


def are_substitutes() -> bool:
    """Return whether the installed plugins are ours.

    Our `command` plugin is a script, and Pulumi's a binary.
    """
    try:
        with _program("command", plugin_versions()["command"]).open("rb") as program:
            return program.read(2) == b"#!"
    except FileNotFoundError:
        return False


def _install() -> str:
    if should_download(*_SOURCES):
        try:
            for name, version in _wanted():
                _engine("plugin", "install", "resource", name, version, "--reinstall")
        except ToolError as exc:
            what = "the plugins"
            raise download_failure(what, exc) from exc
        return "the published plugins"
    _build_docker(dict(_wanted())["docker"])
    _wrap_command()
    for name, version in _wanted():
        directory = str(BUILT_PLUGINS / name)
        _engine("plugin", "install", "resource", name, version, "--file", directory, "--reinstall")
    return SUBSTITUTES


def _engine(*words: str) -> None:
    logged("plugins", "pulumi", *words, env=engine_environment())


def _build_docker(version: str) -> None:
    output = BUILT_PLUGINS / "docker" / "pulumi-resource-docker"
    hooks = Extended(
        "github.com/hashicorp/terraform-plugin-sdk/v2",
        "helper/schema",
        source=(_DOCKER_MODULE / "bridge_hooks.go.txt").read_text("utf-8"),
        file="grpc_provider.go",
        before="identityUnchanged := diff == nil",
        statement="diff = hookedDiff(ctx, diff)",
    )
    build("plugins", _DOCKER_MODULE, ".", output, f"-X main.version={version}", _KUBERNETES, hooks)


def _wrap_command() -> None:
    """Write the script by which Pulumi starts the plugin, a Python program of ours."""
    directory = BUILT_PLUGINS / "command"
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    script = directory / "pulumi-resource-command"
    python, entry = shlex.quote(str(VENV / "bin" / "python")), shlex.quote(str(_COMMAND_ENTRY))
    script.write_text(f'#!/bin/sh\nexec {python} {entry} "$@"\n')
    script.chmod(0o755)
