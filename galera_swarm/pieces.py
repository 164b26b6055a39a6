"""`import galera_swarm.pieces` lets another Pulumi program import the packages `components`, `providers` and
`settings` from the installed galera-swarm. `from galera_swarm import deploy` imports this module first.

The engine runs dynamic providers in a separate process, which starts in the program's directory and imports
the module that a provider was pickled with. Ours are therefore pickled with this module, which sets up the
path.
"""

from __future__ import annotations

import importlib
import importlib.util
import sys
import warnings
from pathlib import Path
from typing import Any

from galera_swarm.launcher import carried
from galera_swarm.launcher.pin import MARKER

_PACKAGES = ("components", "providers", "settings")
#: The program does not import these packages, but they come onto the path with the others.
_BESIDE = ("client", "commands", "operations", "sandbox", "status", "tools")


def provider(module: str, name: str) -> Any:
    """Create a dynamic provider when it is unpickled. States record this function's name, so it must stay."""
    return getattr(importlib.import_module(module), name)()


def _by_name(self: Any) -> tuple[Any, tuple[str, str]]:
    return provider, (type(self).__module__, type(self).__name__)


def _open() -> None:
    root = str(carried.source())
    if root not in sys.path:
        sys.path.append(root)
    for name in (*_PACKAGES, "services"):
        spec = importlib.util.find_spec(name)
        origin = spec.origin if spec else None
        if name == "services" and origin is None:
            continue  # Ours has no __init__.py, so Python merges it with such a directory of the user's.
        # A thin project has a second copy of its pinned version, which comes first.
        if origin is None or not (origin.startswith(root) or (Path(origin).parents[1] / MARKER).exists()):
            message = f"this program has a module {name} of its own, which hides galera-swarm's; rename yours"
            raise ImportError(message, name=name)
    _warn_of_hidden_directories(Path.cwd())
    importlib.import_module("providers.stateless").StatelessProvider.__reduce__ = _by_name


def _warn_of_hidden_directories(program: Path) -> None:
    """Warn of directories that our packages hide.

    Python prefers ours to a user's directory without `__init__.py`, whatever the path's order.
    """
    for name in (*_PACKAGES, *_BESIDE):
        if any((program / name).glob("*.py")) and not (program / name / "__init__.py").exists():
            fix = "rename yours" if name in _PACKAGES else f"create {name}/__init__.py"
            warnings.warn(f"galera-swarm's package {name} hides your directory {name}; {fix}", stacklevel=1)


_open()
