"""Patches the source of release 0.2.0, so that `galera-swarm convert` can pack it into a project's wheel.

That release assumed that its own directory is the project's. These edits separate the two as later releases
do. None of them touches what a stack deploys.
"""

from __future__ import annotations

from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.pin import UNPACKED, File

_CHECKOUT = """\
import os
SOURCE = Path(__file__).absolute().parents[1]
ROOT = next((place for place in SOURCE.parents if (place / ".galera-swarm").is_dir()), SOURCE).resolve()
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [str(SOURCE), os.environ.get("PYTHONPATH")]))"""
_STALE = """\
    if not (root / ".galera-swarm" / (Path(__file__).parents[1] / ".pin").read_text()).exists():
        raise pulumi.RunError("the project pins another galera-swarm than this one: run `galera-swarm setup`")
    raw = _read_all()"""
_OWN_ROOT = (
    "ROOT = Path(__file__).resolve().parent.parent",
    "from galera_swarm.workstation.checkout import ROOT",
)
#: Each edit is a file, a text in it, and that text's replacement.
_EDITS = (
    ("Makefile", "tools/suitable_python.py", f"{UNPACKED}/tools/suitable_python.py"),
    ("Makefile", "}' Makefile", "}' $(MAKEFILE_LIST)"),
    ("operations/access.py", *_OWN_ROOT),
    ("status/__main__.py", *_OWN_ROOT),
    (
        "sandbox/nodes/layout.py",
        "from pathlib ",
        "from galera_swarm.workstation.checkout import ROOT\nfrom pathlib ",
    ),
    ("sandbox/nodes/layout.py", "Path(__file__).resolve().parents[2]", "ROOT"),
    ("settings/load.py", "    raw = _read_all()", _STALE),
    ("tools/checkout.py", "ROOT = Path(__file__).resolve().parents[1]", _CHECKOUT),
    ("tools/checkout.py", 'ROOT / "requirements.txt"', 'SOURCE / "requirements.txt"'),
    ("tools/checkout.py", 'ROOT / "requirements-dev.txt"', 'ROOT / "requirements.txt"'),
    ("tools/checkout.py", "CONSTRAINTS = ROOT", "CONSTRAINTS = SOURCE"),
    ("tools/engine_install.py", "ROOT", "SOURCE"),
    ("tools/plugin_install.py", "ROOT", "SOURCE"),
    ("tools/python_packages.py", '"ruff"', '"galera-swarm"'),
    (
        "tools/python_packages.py",
        '"--requirement", str(REQUIREMENTS[-1])',
        '*(f"--requirement={file}" for file in REQUIREMENTS), cwd=ROOT',
    ),
)


def relocated(program: dict[str, File]) -> dict[str, File]:
    """Return a program that can run apart from its project. Raises CommandError for one that is not known."""
    if b"def project_of(" in program["tools/checkout.py"].content:
        return program
    edited = dict(program)
    for path, old, new in _EDITS:
        file = edited.get(path, File(b""))
        if old.encode() not in file.content:
            message = "this project is of an unreleased version that cannot run in a thin project"
            raise CommandError(message, "galera-swarm update && galera-swarm convert")
        edited[path] = file._replace(content=file.content.replace(old.encode(), new.encode()))
    return edited
