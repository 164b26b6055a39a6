"""Bundles a service's scripts into one self-extracting script.

Each Docker config is two Pulumi resources, and each resource slows every run. Unbundled, the members' scripts
would be two fifths of all resources.
"""

import ast
from collections.abc import Mapping
from importlib.util import find_spec
from pathlib import Path
from shlex import quote


class BundleError(ValueError):
    """A script cannot be bundled unchanged."""


def bundle(scripts: Mapping[str, str], *, into: str, start: str) -> str:
    """Return a bash script that writes `scripts` (name to text) below `into`, then executes the one named
    `start`.

    It needs only bash and coreutils. It is not compressed, because its digest decides whether containers are
    recreated, and compressed data differs between zlib versions.

    Raises BundleError if a text does not end with a newline, or contains its own end marker.
    """
    paths = {name: quote(f"{into}/{name}") for name in sorted(scripts)}
    directories = sorted({quote(f"{into}/{name}".rpartition("/")[0]) for name in scripts})
    # The kernel drops a signal for PID 1 unless it has a handler.
    lines = ["#!/bin/bash", "trap 'exit 143' TERM", "set -euo pipefail", "umask 022"]
    lines.append(f"mkdir -p {' '.join(directories)}")
    for name, path in paths.items():
        text, end = scripts[name], f"### end of {name}"
        if not text.endswith("\n") or end in text.split("\n"):
            problem = f"{name} cannot be bundled: let it end with a newline, and have no line {end!r}"
            raise BundleError(problem)
        lines += [f"cat >{path} <<{quote(end)}", text.removesuffix("\n"), end]
    lines += [f"chmod 0555 {' '.join(paths.values())}", f'exec {paths[start]} "$@"']
    return "\n".join(lines) + "\n"


def with_shared_code(texts: Mapping[str, str]) -> dict[str, str]:
    """Return an agent's files with those of services/agent_common, the only other part that it imports."""
    code = Path(__file__).resolve().parents[2]
    paths = (code / "galera_swarm" / "services" / "agent_common").glob("*.py")
    return {**texts, **{path.relative_to(code).as_posix(): path.read_text("utf-8") for path in paths}}


def without_docstrings(source: str) -> str:
    """Return formatted Python source with its docstrings emptied. Line numbers stay, for tracebacks."""
    lines = source.split("\n")
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef) and ast.get_docstring(node):
            first, last = node.body[0].lineno, node.body[0].end_lineno or 0
            lines[first - 1 : last] = [" " * node.body[0].col_offset + '""', *[""] * (last - first)]
    return "\n".join(lines)


def python_bundle(sources: Path, *, into: str) -> str:
    """Bundle an agent's directory, started by its `do`, with PyMySQL, so that servers need no package index.

    The agent's docstrings are left out, because a Docker config holds at most 500 KiB.
    """
    spec = find_spec("pymysql")
    library = Path(spec.origin if spec and spec.origin else "").parent
    own = [sources / "do", *sources.rglob("*.py"), *sources.rglob("*.sql")]
    texts = {path.relative_to(sources).as_posix(): path.read_text("utf-8") for path in own}
    texts |= {name: without_docstrings(text) for name, text in texts.items() if name.endswith(".py")}
    for path in library.rglob("*.py"):
        texts[path.relative_to(library.parent).as_posix()] = path.read_text("utf-8").rstrip("\n") + "\n"
    return bundle(with_shared_code(texts), into=into, start="do")
