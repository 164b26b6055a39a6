"""The manual up to 0.7.0 has a project's `__main__.py` import `load` from here, and users edit that file.

Nothing of ours imports this module, so a program may have a `settings` of its own.
"""

from galera_swarm.settings import *  # noqa: F403
