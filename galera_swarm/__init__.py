"""The names that a user's Pulumi program imports; `components/public.py` lists them.

They need the program's packages, so they are loaded on first use. The installed command does without them,
and every Python 3 has to be able to read this file on the way to `suitable_python`.
"""

import atexit
import gc
import importlib
import importlib.util
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from components.public import *  # noqa: F403
else:

    def __getattr__(name):
        # Python also asks here before it imports a module of this package.
        if not name.startswith("_") and not importlib.util.find_spec(__name__ + "." + name):
            # Modules and outputs live until the program ends, so collections find little.
            gc.set_threshold(50000)
            atexit.register(gc.freeze)
            importlib.import_module("galera_swarm.reserved_names").check()
            public = importlib.import_module("components.public")
            if name in public.__all__:
                return getattr(public, name)
        raise AttributeError("module 'galera_swarm' has no attribute " + repr(name))
