"""Lets a package import the names it exports on first use.

Resources import Pulumi's SDK, which takes longer than a whole `galera-swarm ssh`. Commands use other modules
of the same packages, and importing a module runs its package's `__init__`.
"""

import ast
from collections.abc import Callable
from importlib import import_module
from pkgutil import get_data


def exports(package: str) -> Callable[[str], object]:
    """Return a package's `__getattr__` for the names that it imports under `if TYPE_CHECKING`."""
    # Before setup, a thin project imports the package from its wheel.
    nodes = ast.walk(ast.parse(get_data(package, "__init__.py") or b""))
    modules = {
        name.name: node.module for node in nodes if isinstance(node, ast.ImportFrom) for name in node.names
    }

    def load(name: str) -> object:
        if name == "__all__":
            return sorted(modules.keys() - {"TYPE_CHECKING", "lazy"})
        if not (module := modules.get(name)):
            message = f"{package} exports no {name}"
            raise AttributeError(message)
        return getattr(import_module(module), name)

    return load
