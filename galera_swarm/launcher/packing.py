"""Builds the wheel that a thin project pins instead of containing the program, as in `galera-swarm new`.

Installers do not keep the wheel that they installed, so it is built from the installed files. Unlike the
released wheel, it requires the exact versions of the program's packages.
"""

import base64
import hashlib
import io
import re
import zipfile
from collections.abc import Mapping
from typing import NamedTuple

from galera_swarm.launcher import carried, pin
from galera_swarm.launcher.pin import File

FIRST_UNTESTED_PULUMI = "3.273"
#: Python runs this file at its start. Pulumi's language host calls the engine on 127.0.0.1 before it loads
#: the program, and gRPC would send these calls to a proxy. No other process is affected.
PROXY_EXCEPTION = {
    "galera_swarm_proxy.pth": (
        b"import os, sys;"
        b" any(word.endswith('pulumi-language-python-exec') for word in getattr(sys, 'orig_argv', ()))"
        b" and os.environ.update(no_grpc_proxy=','.join(filter(None, ("
        b"'127.0.0.1', os.environ.get('no_grpc_proxy'), os.environ.get('no_proxy')))))\n"
    )
}


class Wheel(NamedTuple):
    """A built wheel."""

    name: str
    content: bytes


def pack(program: Mapping[str, File], version: str) -> Wheel:
    """Return a wheel of a program's files. Equal files give an equal name."""
    files = {path: File(content) for path, content in PROXY_EXCEPTION.items()}
    if "galera_swarm/__init__.py" in program:
        files |= {carried.place_in_a_wheel(path): file for path, file in program.items()}
    else:
        files |= _of_an_older_copy(program)
    name = pin.wheel_name(version, files)
    files[f"{pin.PROGRAM}/{pin.MARKER}"] = File(name.encode())
    files.update(_metadata(name.split("-")[1], program[pin.REQUIREMENTS].content.decode(), files))
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for path, file in sorted(files.items(), key=lambda item: (".dist-info/" in item[0], item[0])):
            entry = zipfile.ZipInfo(path)
            entry.external_attr = (0o100755 if file.executable else 0o100644) << 16
            archive.writestr(entry, file.content, zipfile.ZIP_DEFLATED)
    return Wheel(name, content.getvalue())


def version_ranges(requirements: str) -> list[str]:
    """Return the pinned dependencies as ranges, except pip, which only the Pulumi engine needs.

    Later versions of the same major release are allowed. Pulumi's SDK ends at the newest tested version,
    because `settings/deployed.py` and `providers/engine_request.py` use its internals.
    """
    ranges = []
    for name, version, major in re.findall(r"^([\w-]+)==((\d+)\.\S+)$", requirements, re.MULTILINE):
        limit = FIRST_UNTESTED_PULUMI if name == "pulumi" else int(major) + 1
        if name != "pip":
            ranges.append(f"{name}>={version},<{limit}")
    return ranges


def _of_an_older_copy(program: Mapping[str, File]) -> dict[str, File]:
    """Return the wheel's files for `convert` of a project up to 0.7.0, in the format of those releases.

    Such a project has no launcher, so it gets this one, and its packages are top-level ones.
    """
    ours = carried.program(carried.source(), "galera-swarm")
    return {
        "galera_swarm.pth": File(f"{pin.PROGRAM}\n".encode()),
        **{
            path: file
            for path, file in ours.items()
            if re.fullmatch(r"galera_swarm/([^/]+|launcher/.+)", path)
        },
        **{f"{pin.PROGRAM}/{path}": file for path, file in program.items()},
    }


def _metadata(version: str, requirements: str, files: Mapping[str, File]) -> dict[str, File]:
    needs = re.findall(r"^[\w-]+==\S+", requirements, re.MULTILINE)
    texts = {
        "METADATA": f"Metadata-Version: 2.1\nName: galera-swarm\nVersion: {version}\n"
        + "Requires-Python: >=3.15\n"
        + "".join(f"Requires-Dist: {need}\n" for need in needs),
        "WHEEL": "Wheel-Version: 1.0\nGenerator: galera-swarm\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        "entry_points.txt": "[console_scripts]\ngalera-swarm = galera_swarm.launcher.command_line:main\n",
    }
    directory = f"galera_swarm-{version}.dist-info"
    metadata = {f"{directory}/{name}": File(text.encode()) for name, text in texts.items()}
    rows = [_row(path, file.content) for path, file in sorted({**files, **metadata}.items())]
    return {**metadata, f"{directory}/RECORD": File(f"{''.join(rows)}{directory}/RECORD,,\n".encode())}


def _row(path: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f'"{path}",sha256={digest},{len(content)}\n'
