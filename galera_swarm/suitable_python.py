"""Finds a Python that is new enough for galera-swarm: the running one, or the newest python3.N on PATH.

The scripts in tools/ call `become` first, so every Python 3 has to be able to read this file.
"""

import os
import shutil
import subprocess
import sys

#: Also the only Python for which the pinned packages are known to have wheels.
MINIMUM = (3, 15)
_NEWEST_MINOR = 40


def suitable() -> str:
    """Return the path of a Python that is new enough; empty when there is none."""
    if sys.version_info[:2] >= MINIMUM:
        return sys.executable
    return _on_path(_NEWEST_MINOR)


def for_packages() -> str:
    """Return the Python for a new `.venv`: this one, unless it is too new and PATH has a suitable one."""
    if sys.version_info[:2] <= MINIMUM:
        return sys.executable
    return _on_path(MINIMUM[1]) or sys.executable


def _on_path(newest_minor: int) -> str:
    for minor in range(newest_minor, MINIMUM[1] - 1, -1):
        found = shutil.which("python3." + str(minor))
        if found and _works(found):
            return found
    return ""


def require() -> str:
    """Return the path of a Python that is new enough.

    Ends this program with the remedy when there is none.
    """
    found = suitable()
    if not found:
        wanted, present = (".".join(map(str, version[:2])) for version in (MINIMUM, sys.version_info))
        sys.exit(
            "galera-swarm needs Python " + wanted + " or newer; python3 is " + present + ", and there is no"
            " newer python3.N on PATH\n"
            "  to fix it:  put python" + wanted + " on PATH, from https://www.python.org/downloads/"
        )
    return found


def become() -> None:
    """Continue in a Python that is new enough, by re-executing this program if necessary."""
    found = require()
    if found != sys.executable:
        os.execv(found, [found, *sys.argv])  # noqa: S606


def _works(program: str) -> bool:
    # A version manager's shims also exist for versions that it cannot run.
    code = "import sys; sys.exit(sys.version_info[:2] < " + repr(MINIMUM) + ")"
    return subprocess.call([program, "-c", code], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) == 0
