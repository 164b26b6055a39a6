"""The paths of a project and of our source, and the versions of Pulumi and its plugins.

CODE has our packages. SOURCE has the files beside them: Makefile, requirements, manual and `tools/`. ROOT is
the project: stack files, state, secrets and everything that setup installs. All three are one directory in a
clone of the repository and in a copied project. A thin project has CODE in `.venv`, or before that in its
pinned wheel, and SOURCE in `.tools` (launcher/pin.py). A user's own Pulumi program has both in an installed
package, and brings its own Python packages, Pulumi and login (launcher/own_program.py).
"""

import os
import re
import sys
from pathlib import Path

CODE = Path(__file__).absolute().parents[2]
_PACKAGED = CODE / "galera_swarm" / "project"
#: Only the start of a thin project's command runs there, and it cannot read files of CODE.
IS_IN_THE_WHEEL = CODE.suffix == ".whl"
_ABOVE = CODE.parents if IS_IN_THE_WHEEL or (_PACKAGED / ".pin").exists() else ()
_THIN_PROJECT = next((place.resolve() for place in _ABOVE if (place / ".galera-swarm").is_dir()), None)
_UNPINNED = _PACKAGED if _PACKAGED.is_dir() else CODE.resolve()

PROGRAM_VARIABLE = "GALERA_SWARM_PROGRAM"
IS_OWN_PROGRAM = bool(os.environ.get(PROGRAM_VARIABLE))
IS_THIN = _THIN_PROJECT is not None and not IS_OWN_PROGRAM
ROOT = Path(os.environ[PROGRAM_VARIABLE]) if IS_OWN_PROGRAM else _THIN_PROJECT or _UNPINNED
SOURCE = ROOT / ".tools" / "galera-swarm" if IS_THIN else _UNPINNED
TOOLS = ROOT / ".tools"
BIN = TOOLS / "bin"
BUILT_PLUGINS = TOOLS / "plugins"
STAMPS = TOOLS / "stamps"
LOGS = TOOLS / "logs"
GO_CACHES = TOOLS / "go"
VENV = Path(sys.prefix) if IS_OWN_PROGRAM else ROOT / ".venv"
PULUMI_HOME = ROOT / ".pulumi-home"
STATE = ROOT / ".pulumi-state"
SECRETS = ROOT / ".secrets"
PASSPHRASE_FILE = SECRETS / "dev-backend-passphrase"
#: The program's file, then the developers' (only in a clone) or that of a thin project, which holds its pin.
REQUIREMENTS = tuple(
    file
    for file in (
        SOURCE / "requirements.txt",
        ROOT / ("requirements.txt" if IS_THIN else "requirements-dev.txt"),
    )
    if file.exists()
)
#: The versions of indirect dependencies; requirements.txt refers to this file.
CONSTRAINTS = SOURCE / "constraints.txt"

DEV_STACK = "dev"

#: The SDK module holds the Python language host only up to 3.79.0, which not every module proxy serves.
LANGUAGE_HOST_VERSION = "3.68.0"


def project_name(text: str) -> str:
    """Return the project name in the text of a Pulumi.yaml, under which Pulumi keeps the stacks' state."""
    found = re.search(r"""^name:[ \t]*["']?([^"'\s#]+)""", text, re.MULTILINE)
    return found.group(1) if found else "galera-swarm"


PROJECT = project_name((ROOT / "Pulumi.yaml").read_text("utf-8-sig"))


def pinned(package: str) -> str:
    """Return the version that requirements.txt pins for a Python package."""
    text = REQUIREMENTS[0].read_text()
    found = re.search(rf"^{re.escape(package)}==(\S+)$", text, re.MULTILINE)
    if found is None:
        message = f"requirements.txt pins no version of {package}"
        raise LookupError(message)
    return found.group(1)


def engine_version() -> str:
    """Return the version of the Pulumi CLI."""
    module = (SOURCE / "tools" / "engine" / "go.mod").read_text()
    return module.partition("github.com/pulumi/pulumi/pkg/v3 v")[2].split()[0]


def plugin_versions() -> dict[str, str]:
    """Return the program's plugins and their versions, which are those of their Python SDKs."""
    return {name: pinned(f"pulumi-{name}") for name in ("docker", "command")}


def stack_config(stack: str) -> Path:
    """Return the config file of a stack, whose name may begin with an organization."""
    return ROOT / f"Pulumi.{stack.rpartition('/')[2]}.yaml"
