"""Lists and reads the repository's files that go into the wheel, and from there into a user's project.

In a clone they are the files that git tracks, so that local files never get into a wheel or a project. A
wheel or an archive has no local files, so everything is taken except what .gitignore names.
"""

import fnmatch
import os
import re
import subprocess
from pathlib import Path

from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.pin import PROGRAM, File

#: The top-level entries that a wheel installs as modules.
MODULES = frozenset({"components", "galera_swarm", "providers", "settings.py"})
#: The top-level entries of the repository that a project gets.
CARRIED = MODULES | frozenset(
    {
        ".gitattributes",
        ".gitignore",
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "LICENSE",
        "Makefile",
        "Pulumi.dev-full.yaml",
        "Pulumi.dev.yaml",
        "Pulumi.prod.yaml.example",
        "Pulumi.yaml",
        "README.md",
        "__main__.py",
        "constraints.txt",
        "docs",
        "examples",
        "requirements.txt",
        "tools",
    }
)

_CODE = Path(__file__).resolve().parents[2]
_NAME = re.compile(r"""^name:[ \t]*["']?([^"'\s#]+)["']?[ \t]*(?:#.*)?$""", re.MULTILINE)
_OF_A_STACK = re.compile(r"Pulumi\.[^/]+\.yaml")
_TEMPLATE = re.compile(r"^template:[ \t]*\n(?:[ \t]+[^\n]*\n|\n)*", re.MULTILINE)


def source() -> Path:
    """Return the directory with Pulumi.yaml and `tools/`: inside the installed package, or the checkout."""
    return _CODE / PROGRAM if (_CODE / PROGRAM).is_dir() else _CODE


def place_in_a_wheel(path: str) -> str:
    """Return where a wheel has a file of the repository."""
    return path if path.split("/")[0] in MODULES else f"{PROGRAM}/{path}"


def project_files(root: Path) -> list[str]:
    """Return the sorted paths of a project's files, from a checkout or from an installed `source()`.

    Raises CommandError if git cannot list them.
    """
    paths = [path for path in own_files(root) if path.split("/")[0] in CARRIED]
    if root.match(PROGRAM):
        site = root.parents[1]
        found = (file for name in MODULES for file in (site / name, *(site / name).rglob("*")))
        modules = (file for file in found if file.is_file() and root not in file.parents)
        paths += [file.relative_to(site).as_posix() for file in modules if file.suffix != ".pyc"]
    return sorted(paths)


def program(root: Path, project: str) -> dict[str, File]:
    """Return the program's files by their paths, with `project` as the name in Pulumi.yaml."""
    return {
        path: File(content(root, path, project), bool(_file(root, path).stat().st_mode & 0o100))
        for path in project_files(root)
    }


def own_files(root: Path) -> list[str]:
    """Return the paths of all files below `root` that are the repository's own."""
    return sorted(_tracked(root) if (root / ".git").exists() else _all_but_ignored(root))


def content(root: Path, path: str, project: str) -> bytes:
    """Return a file's content for a project of that name."""
    tracked = as_tracked(root, path)
    raw = _file(root, path).read_bytes() if tracked is None else tracked
    if path != "Pulumi.yaml":
        return raw
    named = _NAME.sub(f"name: {project}", _TEMPLATE.sub("", raw.decode()), count=1)
    return named.encode()


def as_tracked(root: Path, path: str) -> bytes | None:
    """Return a stack file as git has it, since the working copy may hold a developer's passwords.

    None for other files, and outside a clone.
    """
    if not _OF_A_STACK.fullmatch(path) or not (root / ".git").exists():
        return None
    return _git(root, "show", f":./{path}")


def name_of(project: Path) -> str:
    """Return the name in a project's Pulumi.yaml; empty when there is none."""
    try:
        found = _NAME.search((project / "Pulumi.yaml").read_text("utf-8-sig"))
    except FileNotFoundError:
        return ""
    return found.group(1) if found else ""


def _file(root: Path, path: str) -> Path:
    return root.parents[1] / place_in_a_wheel(path) if root.match(PROGRAM) else root / path


def _tracked(root: Path) -> list[str]:
    names = [os.fsdecode(name) for name in _git(root, "ls-files", "-z").split(b"\0") if name]
    return [name for name in names if (root / name).is_file()]


def _git(root: Path, *words: str) -> bytes:
    # A clone may be another user's, as in a build by root; it is only read.
    command = ["git", "-c", "safe.directory=*", "-c", "core.fsmonitor=false", *words]
    try:
        done = subprocess.run(command, cwd=root, capture_output=True, check=False)
    except FileNotFoundError as error:
        message = f"{root} is a clone of the repository, and only git can tell which files are its own"
        raise CommandError(message, "apt-get install git") from error
    if done.returncode != 0:
        message = f"git cannot tell which files are the repository's own: {done.stderr.decode().strip()}"
        raise CommandError(message)
    return done.stdout


def _all_but_ignored(root: Path) -> list[str]:
    lines = (root / ".gitignore").read_text().splitlines()
    ignored = [line.strip("/ ") for line in lines if line.strip() and not line.startswith("#")]
    found = []
    for directory, directories, files in os.walk(root):
        place = Path(directory).relative_to(root)
        for names in (directories, files):
            names[:] = [name for name in names if not _matches((place / name).as_posix(), ignored)]
        found += [(place / name).as_posix() for name in files]
    return found


def _matches(path: str, patterns: list[str]) -> bool:
    name = path.rpartition("/")[2]
    return any(fnmatch.fnmatchcase(path if "/" in pattern else name, pattern) for pattern in patterns)
