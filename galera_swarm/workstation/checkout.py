"""The paths of a project and of our source, and the versions of Pulumi and its plugins.

SOURCE is galera-swarm's code. ROOT is the project: stack files, state, secrets and everything that setup
installs. They are the same directory in a clone of the repository and in a copied project. A thin project
has its pinned source somewhere below ROOT (launcher/pin.py). A user's own Pulumi program has it as an
installed package, and brings its own Python packages, Pulumi and login (launcher/own_program.py).
"""

import os
import re
import sys
from pathlib import Path


def project_of(source: Path) -> Path:
    """Return the project that uses this source. Links are not followed on the way up: `.tools` may be one."""
    above = source.parents if (source / ".pin").exists() else ()
    return next((place for place in above if (place / ".galera-swarm").is_dir()), source).resolve()


_HERE = Path(__file__).absolute().parents[2]
PROGRAM_VARIABLE = "GALERA_SWARM_PROGRAM"
IS_OWN_PROGRAM = bool(os.environ.get(PROGRAM_VARIABLE))
ROOT = Path(os.environ[PROGRAM_VARIABLE]) if IS_OWN_PROGRAM else project_of(_HERE)
IS_THIN = _HERE.resolve() != ROOT
SOURCE = _HERE if IS_THIN else ROOT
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
    """Return the version that requirements.txt pins for a Python package.

    Pulumi and its plugins follow it.
    """
    text = REQUIREMENTS[0].read_text()
    found = re.search(rf"^{re.escape(package)}==(\S+)$", text, re.MULTILINE)
    if found is None:
        message = f"requirements.txt pins no version of {package}"
        raise LookupError(message)
    return found.group(1)


def engine_version() -> str:
    """Return the version of the Pulumi CLI, which is that of the Python SDK."""
    return pinned("pulumi")


def plugin_versions() -> dict[str, str]:
    """Return the program's plugins and their versions, which are those of their Python SDKs."""
    return {name: pinned(f"pulumi-{name}") for name in ("docker", "command")}


def import_path() -> dict[str, str]:
    """Return the variables with which a Python that starts in ROOT imports our packages from SOURCE."""
    if not IS_THIN:
        return {}
    others = [path for path in os.environ.get("PYTHONPATH", "").split(os.pathsep) if path]
    return {"PYTHONPATH": os.pathsep.join(dict.fromkeys([str(SOURCE), *others]))}


def stack_config(stack: str) -> Path:
    """Return the config file of a stack, whose name may begin with an organization."""
    return ROOT / f"Pulumi.{stack.rpartition('/')[2]}.yaml"
