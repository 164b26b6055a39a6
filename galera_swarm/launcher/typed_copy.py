"""A copy of the program's packages that only type checkers read, for the released wheel.

At run time, pieces.py adds these packages to `sys.path`, which a type checker cannot follow. So the copy lies
inside this package, and its imports say so. The build hook in wheel.py adds it to the wheel.
"""

from __future__ import annotations

import re
from pathlib import Path

from galera_swarm.launcher import carried

_PACKAGES = "components|providers|settings"
_IMPORT = re.compile(rf"^( *from )(?=(?:{_PACKAGES})[\w.]* import )".encode(), re.MULTILINE)


def files(root: Path) -> dict[str, bytes]:
    """Return the copied modules of `root`, and the stub that leads to them, by their paths in the wheel."""
    modules = [path for path in carried.project_files(root) if re.fullmatch(rf"({_PACKAGES})/.*\.py", path)]
    return {
        "galera_swarm/__init__.pyi": b"from galera_swarm._typed.components.public import *\n",
        "galera_swarm/_typed/__init__.py": b"",
        **{
            f"galera_swarm/_typed/{path}": _IMPORT.sub(rb"\1galera_swarm._typed.", (root / path).read_bytes())
            for path in modules
        },
    }
