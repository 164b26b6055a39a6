"""Lets a package import the names it exports on first use.

Resources import Pulumi's SDK, which takes longer than a whole `galera-swarm ssh`. Commands use other modules
of the same packages, and importing a module runs its package's `__init__`.
"""

import ast
from collections.abc import Callable
from importlib import import_module
from pathlib import Path


def exports(init_file: str) -> Callable[[str], object]:
    """Return a module's `__getattr__` for the names that this file imports under `if TYPE_CHECKING`."""
    nodes = ast.walk(ast.parse(Path(init_file).read_bytes()))
    modules = {
        name.name: node.module for node in nodes if isinstance(node, ast.ImportFrom) for name in node.names
    }

    def load(name: str) -> object:
        if name == "__all__":
            return sorted(modules.keys() - {"TYPE_CHECKING", "lazy"})
        if not (module := modules.get(name)):
            message = f"{init_file} exports no {name}"
            raise AttributeError(message)
        return getattr(import_module(module), name)

    return load
