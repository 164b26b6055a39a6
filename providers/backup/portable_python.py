"""Runs in a Python image, and copies its interpreter into a directory so that it runs in any other image.

The copy has its own loader and C library: it depends on nothing of the database's image.
"""

import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

_UNUSED = ("__pycache__", "test", "site-packages", "ensurepip", "idlelib", "tkinter", "_tkinter*", "config-*")
_USUAL_MODULES = (
    "asyncio, concurrent.futures.thread, configparser, ctypes, dataclasses, datetime, decimal,"
    " encodings.idna, getpass, hashlib, hmac, http.client, json, mmap, pathlib, random, runpy, shutil, ssl"
)
_LAUNCHER = """#!/bin/sh
home=${{0%/*}}/{name}
exec "$home/lib/{loader}" --library-path "$home/lib" "$home/bin/python3" "$@"
"""


def install(tools: Path) -> None:
    """Copy the interpreter, so that `tools/python` starts it.

    The previous copy stays, since agents are running on it.
    """
    if sys.version_info < (3, 11):  # noqa: UP036 -- it is the image's Python
        sys.exit("backup.agentImage needs Python 3.11 or newer")
    launcher = tools / "python"
    in_use = launcher.read_text() if launcher.exists() else ""
    for old in tools.glob("python-*"):
        if old.name not in in_use:
            shutil.rmtree(old)
    home = Path(tempfile.mkdtemp(prefix="python-", dir=tools))
    home.chmod(0o755)  # The supervisor does not run as root.
    library = home / "lib" / f"python{sys.version_info.major}.{sys.version_info.minor}"
    ignored = shutil.ignore_patterns(*_UNUSED)
    shutil.copytree(sysconfig.get_path("stdlib"), library, ignore=ignored, ignore_dangling_symlinks=True)
    (home / "bin").mkdir()
    shutil.copy(sys.executable, home / "bin" / "python3")
    loader = ""
    for binary in (Path(sys.executable), *library.glob("lib-dynload/*.so")):
        linked = subprocess.run(["ldd", binary], capture_output=True, text=True, check=False).stdout
        for path in map(Path, re.findall(r"(/\S+) \(0x", linked)):
            loader = path.name if path.name.startswith("ld-") else loader
            if not (home / "lib" / path.name).exists():
                shutil.copy(path, home / "lib" / path.name)
    draft = tools / ".python"
    draft.write_text(_LAUNCHER.format(name=home.name, loader=loader))
    draft.chmod(0o755)
    # This also compiles them, so that a member's supervisor starts quickly.
    subprocess.run([draft, "-S", "-c", f"import {_USUAL_MODULES}"], check=True)
    # Nothing copies the tools again after a power cut.
    subprocess.run(["sync", "-f", tools], check=True)
    draft.replace(launcher)
    subprocess.run(["sync", tools], check=True)


if __name__ == "__main__":
    install(Path(sys.argv[1]))
