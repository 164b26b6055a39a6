"""A PATH like an image's: the system's programs, without any database programs that this machine has."""

import atexit
import os
import re
import shutil
import tempfile
from functools import cache
from pathlib import Path

_OF_DATABASES = re.compile(r"maria|my|mbstream$|gal|garb|wsrep|xtra|xbstream$|pxc|gosu$")


def system_programs() -> str:
    """Return the directory for PATH: the scripts take the first name that they find."""
    return _links(os.environ["PATH"])


@cache
def _links(path: str) -> str:
    place = Path(tempfile.mkdtemp(prefix="programs-"))
    atexit.register(shutil.rmtree, place, ignore_errors=True)
    for directory in path.split(os.pathsep):
        for program in Path(directory).iterdir() if directory and Path(directory).is_dir() else ():
            link = place / program.name
            if not _OF_DATABASES.match(program.name) and not link.is_symlink():
                link.symlink_to(program.absolute())
    return str(place)
