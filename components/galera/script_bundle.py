"""Bundles a service's scripts into one self-extracting script.

Each Docker config is two Pulumi resources, and each resource slows every run. Unbundled, the members' files
would be most of all resources.
"""

from collections.abc import Mapping
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from shlex import quote

from components.galera.script_comments import without_comments, without_docstrings


def bundle(scripts: Mapping[str, str], *, into: str, start: str = "", first: str = "") -> str:
    """Return a bash script that writes `scripts` (name to text) below `into`, then executes the one named
    `start`, if any. first: the path of another bundle to unpack, since a Docker config holds at most 500 KiB.

    It needs only bash and coreutils. It is not compressed, because its digest decides whether containers are
    recreated, and compressed data differs between zlib versions.
    """
    paths = {name: quote(f"{into}/{name}") for name in sorted(scripts)}
    directories = sorted({quote(f"{into}/{name}".rpartition("/")[0]) for name in scripts})
    # The kernel drops a signal for PID 1 unless it has a handler.
    lines = ["#!/bin/bash", "trap 'exit 143' TERM", "set -euo pipefail", "umask 022"]
    lines += [f"bash {quote(first)}"] * bool(first)
    lines.append(f"mkdir -p {' '.join(directories)}")
    # printf is built in. A process for each file would delay every start of a member.
    lines += [f"printf %s {quote(scripts[name])} >{path}" for name, path in paths.items()]
    lines += [f"chmod 0555 {' '.join(paths.values())}", *([f'exec {paths[start]} "$@"'] if start else [])]
    return "\n".join(lines) + "\n"


@cache
def python_bundle(sources: Path, *, into: str, start: str = "do") -> str:
    """Bundle an agent's directory with services/agent_common and PyMySQL, so servers need no package index.

    Docstrings are left out, because a Docker config holds at most 500 KiB.
    """
    code = Path(__file__).resolve().parents[2]
    programs = [path for path in sources.iterdir() if path.is_file() and "." not in path.name]
    own = [*programs, *sources.rglob("*.py"), *sources.rglob("*.sql")]
    paths = {path.relative_to(sources).as_posix(): path for path in own}
    for path in (code / "galera_swarm" / "services" / "agent_common").glob("*.py"):
        paths[path.relative_to(code).as_posix()] = path
    texts = {name: path.read_text("utf-8") for name, path in paths.items()}
    texts |= {name: without_docstrings(text) for name, text in texts.items() if name.endswith(".py")}
    return bundle(texts | pymysql_texts(), into=into, start=start)


@cache
def pymysql_texts() -> dict[str, str]:
    """Return the files of the installed PyMySQL by their paths, without comments."""
    spec = find_spec("pymysql")
    library = Path(spec.origin if spec and spec.origin else "").parent
    paths = {path.relative_to(library.parent).as_posix(): path for path in library.rglob("*.py")}
    return {name: without_comments(name, path.read_text("utf-8")) for name, path in paths.items()}
