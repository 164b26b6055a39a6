"""The installed command `galera-swarm`, and the names that a user's Pulumi program imports.

The command uses only the standard library and runs on Python 3.9 or newer. A project finds a newer Python for
itself. The program's names need its packages, so they are loaded on first use.
"""

import importlib
import importlib.util
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from components.public import *  # noqa: F403
else:

    def __getattr__(name):
        # Python also asks here before it imports a module of this package.
        if not name.startswith("_") and not importlib.util.find_spec(f"{__name__}.{name}"):
            importlib.import_module("galera_swarm.pieces")
            public = importlib.import_module("components.public")
            if name in public.__all__:
                return getattr(public, name)
        message = f"module {__name__!r} has no attribute {name!r}"
        raise AttributeError(message)
