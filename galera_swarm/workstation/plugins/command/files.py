"""Collects a local command's output files, for our substitute for Pulumi's plugin `command`.

They are found by globs, and recorded with the hashes that Pulumi would compute.
"""

import hashlib
import re
import struct
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from galera_swarm.workstation.plugins.command.errors import CommandError
from galera_swarm.workstation.plugins.command.values import ARCHIVE, ASSET, SIGNATURE, Properties

_BLOCK = 512
#: Longest name in a plain header of a tar file.
_LONGEST_NAME = 100
#: Parts of a glob, as github.com/gobwas/glob reads them with `/` as the separator.
_PARTS = re.compile(
    r"(?P<any>\*\*+)|(?P<some>\*)|(?P<one>\?)|\[(?P<not>!?)(?P<set>[^\]]+)\]"
    r"|(?P<open>\{)|(?P<close>\})|(?P<or>,)|\\(?P<escaped>.)|(?P<plain>.)",
    re.DOTALL,
)


def gather(properties: Properties) -> Properties:
    """Return the outputs `assets` and `archive`: the files that `assetPaths` and `archivePaths` name.

    A glob that begins with `!` excludes files; the last matching glob wins. Raises CommandError
    when a glob cannot be read.
    """
    directory = Path(properties.get("dir") or Path.cwd())
    outputs: Properties = {}
    if properties.get("assetPaths") is not None:
        outputs["assets"] = _assets(directory, properties["assetPaths"])
    if properties.get("archivePaths") is not None:
        assets = _assets(directory, properties["archivePaths"])
        outputs["archive"] = {SIGNATURE: ARCHIVE, "assets": assets, **_archive_hash(directory, assets)}
    return outputs


def _assets(directory: Path, globs: Sequence[str]) -> dict[str, Any]:
    rules = [(not glob.startswith("!"), _expression(glob.removeprefix("!"))) for glob in globs]
    files = sorted(path.relative_to(directory).as_posix() for path in directory.rglob("*") if path.is_file())
    chosen: dict[str, Any] = {}
    for name in files:
        wanted = False
        for takes, expression in rules:
            if expression.fullmatch(name):
                wanted = takes
        if wanted:
            path = directory / name
            chosen[name] = {SIGNATURE: ASSET, "path": str(path), "hash": _digest(_chunks(path))}
    return chosen


def _expression(glob: str) -> re.Pattern[str]:
    text, depth = "", 0
    for part in _PARTS.finditer(glob):
        kind = part.lastgroup
        if kind == "set":
            text += f"[{'^' if part['not'] else ''}{re.escape(part['set']).replace(chr(92) + '-', '-')}]"
        elif kind == "open":
            text, depth = text + "(?:", depth + 1
        elif kind == "close" and depth:
            text, depth = text + ")", depth - 1
        elif kind == "or" and depth:
            text += "|"
        else:
            wild = {"any": ".*", "some": "[^/]*", "one": "[^/]"}
            text += wild.get(str(kind)) or re.escape(part["escaped"] or part[0])
    if depth:
        message = f"the glob {glob!r} has an open brace; close it, or write \\{{ for a brace"
        raise CommandError(message)
    return re.compile(text, re.DOTALL)


def _archive_hash(directory: Path, assets: dict[str, Any]) -> dict[str, str]:
    """Return the hash of an archive.

    Pulumi hashes an archive as a tar file with minimal headers. If a name needs an extended header, the hash
    is omitted, and Pulumi computes it.
    """
    if not all(name.isascii() and len(name) <= _LONGEST_NAME for name in assets):
        return {}

    def tar() -> Iterator[bytes]:
        for name in sorted(assets):
            size = (directory / name).stat().st_size
            yield _header(name, size)
            yield from _chunks(directory / name)
            yield bytes(-size % _BLOCK)
        yield bytes(2 * _BLOCK)

    return {"hash": _digest(tar())}


def _header(name: str, size: int) -> bytes:
    """Return the ustar header of a file with mode 0600, and without an owner or a time."""

    def made(checksum: bytes) -> bytes:
        numbers = (b"0000600", b"0000000", b"0000000", b"%011o" % size, b"00000000000", checksum)
        start = struct.pack("100s8s8s8s12s12s8s", name.encode(), *numbers)
        return start + struct.pack(
            "s100s8s64s8s8s167x", b"0", b"", b"ustar\x0000", b"", b"0000000", b"0000000"
        )

    return made(b"%06o\0 " % sum(made(b" " * 8)))


def _chunks(path: Path) -> Iterator[bytes]:
    with path.open("rb") as file:
        while chunk := file.read(1 << 20):
            yield chunk


def _digest(chunks: Iterator[bytes]) -> str:
    digest = hashlib.sha256()
    for chunk in chunks:
        digest.update(chunk)
    return digest.hexdigest()
