"""The members' scripts in one directory, as in a container. They find each other only there."""

import hashlib
import tempfile
from functools import cache
from pathlib import Path

from components.galera.member_files import supervisor_texts

_ROOT = Path(__file__).resolve().parents[1]
SOURCE = _ROOT / "galera_swarm" / "services" / "galera"
#: These stay subdirectories, since their scripts replace others of the same name.
OVERLAYS = ("etcd", "percona")


@cache
def program_dir(source: Path = SOURCE) -> Path:
    """Return a copy of `source`, which may be an earlier release's, without the folders that group its
    scripts.

    The copy is named after its content and is kept, because a container that mounts it may outlive the test.
    """
    scripts = {
        f"{path.parent.name}/{path.name}" if path.parent.name in OVERLAYS else path.name: (
            path.stat().st_mode,
            path.read_bytes(),
        )
        for path in sorted(source.rglob("*"))
        if path.is_file()
    }
    if source == SOURCE:
        scripts |= {name: (0o644, text.encode()) for name, text in sorted(supervisor_texts().items())}
    digest = hashlib.sha256(repr(scripts).encode()).hexdigest()[:12]
    copy = _ROOT / ".test-results" / "member-scripts" / digest
    if not copy.exists():
        _copy_atomically(scripts, copy)
    return copy


def _copy_atomically(scripts: dict[str, tuple[int, bytes]], target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        draft = Path(scratch, "draft")
        for name, (mode, content) in scripts.items():
            (draft / name).parent.mkdir(parents=True, exist_ok=True)
            (draft / name).write_bytes(content)
            (draft / name).chmod(mode)
        draft.chmod(0o755)
        try:
            draft.rename(target)
        except OSError:
            if not target.exists():  # otherwise another test process was faster
                raise
