"""Finds the code for the scripts beside this file. Every Python 3 has to be able to read it.

The installed `galera-swarm` of every release recognises a clone or a copied project by this file's name.
"""

import glob
import os
import sys


def find_code():
    """Put the directory that has the package `galera_swarm` first on `sys.path`, in a recent Python."""
    sys.path[0] = _code(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    from galera_swarm.suitable_python import become

    become()


def _code(source):
    if os.path.isdir(os.path.join(source, "galera_swarm")):  # a clone, or a copied project
        return source
    above = os.path.dirname(os.path.dirname(source))
    if os.path.basename(source) == "project":  # inside the installed package
        return above
    # A thin project's .tools/galera-swarm. Until .venv has the pinned version, the wheel itself is imported.
    with open(os.path.join(source, ".pin")) as marker:
        wheel = marker.read()
    record = "/.venv/lib/*/site-packages/" + wheel.replace("-py3-none-any.whl", ".dist-info/RECORD")
    for installed in glob.glob(glob.escape(above) + record):
        return os.path.dirname(os.path.dirname(installed))
    return os.path.join(above, ".galera-swarm", wheel)
