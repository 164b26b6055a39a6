"""Every reason code that a member can report is in the manual."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[3]
_CODE = re.compile(
    r"(?:^\s*|[;&|{)] )(?:report|set_reason|_verdict \w+) (?:\"\$\(disk_full_or )?([a-z-]+)"
    r"|(?:\\ncode|\bcause)=([a-z-]+)",
    re.M,
)


def test_every_code_is_documented() -> None:
    scripts = (
        path.read_text() for path in (ROOT / "galera_swarm/services/galera").rglob("*") if path.is_file()
    )
    codes = {first or other for text in scripts for first, other in _CODE.findall(text)}
    pages = [ROOT / "docs/reference/member.md", *(ROOT / "docs/runbooks").glob("*.md")]
    manual = "".join(page.read_text() for page in pages)
    assert {"disk-full", "member-unreachable", "election", "server-exited"} <= codes
    assert {code for code in codes if f"`{code}`" not in manual} == set()
