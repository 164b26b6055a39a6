"""A member's program in one directory, as in a container."""

import hashlib
import tempfile
from functools import cache
from pathlib import Path

from components.galera.member_files import script_texts, supervisor_texts
from components.galera.script_bundle import pymysql_texts

_ROOT = Path(__file__).resolve().parents[1]


@cache
def program_dir(released: Path | None = None) -> Path:
    """Return today's program as a stack gets it, or a copy of an earlier release's services/galera.

    The copy is named after its content and is kept, because a container that mounts it may outlive the test.
    """
    if released:  # Two of its folders have scripts that replace others of the same name.
        paths = (path for path in released.rglob("*") if path.parent.name not in ("etcd", "percona"))
        scripts = {
            path.name: (path.stat().st_mode, path.read_bytes()) for path in sorted(paths) if path.is_file()
        }
    else:
        texts = script_texts() | supervisor_texts() | pymysql_texts()
        scripts = {name: (0o755, text.encode()) for name, text in sorted(texts.items())}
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
