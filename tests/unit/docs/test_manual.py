"""The manual builds with MkDocs, can be searched for the field's terms, and covers every alert."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.unit.docs.pages import ALERTS, PAGES, ROOT, anchors

DOCS = ROOT / "docs"

SEARCH_TERMS = (
    "metrics", "CA", "point-in-time recovery", "PITR", "failover", "RPO", "RTO", "retention",
    "rolling restart", "rolling upgrade", "SST", "IST", "restore test", "expires", "end-of-life",
    "split brain", "flow control",
)  # fmt: skip


@pytest.mark.parametrize("term", SEARCH_TERMS)
def test_a_search_for_the_term_finds_more_than_the_glossary(term: str) -> None:
    pages = [page for page in PAGES if DOCS in page.parents and page.name != "glossary.md"]
    flags = 0 if term.isupper() else re.IGNORECASE
    assert any(re.search(rf"\b{term}\b", page.read_text(), flags) for page in pages)


@pytest.mark.parametrize("alert", ALERTS)
def test_every_alert_is_documented_and_has_a_runbook(alert: str) -> None:
    assert f"`{alert}`" in (DOCS / "reference/alerts.md").read_text()
    assert f"`{alert}`" in (DOCS / "runbooks/index.md").read_text()
    page, _, anchor = ALERTS[alert]["help"].partition("#")
    assert anchor in anchors(ROOT / page)


def test_the_index_lists_every_page() -> None:
    pages = {page.relative_to(DOCS).as_posix() for page in DOCS.glob("*/*.md")}
    manual = {page for page in pages if not page.startswith(("adr/", "internals/"))}
    assert manual - set(re.findall(r"\]\(([^)#]+)", (DOCS / "index.md").read_text())) == set()


def test_the_manual_links_to_no_page_that_its_build_leaves_out() -> None:
    pages = [page for page in DOCS.rglob("*.md") if page.parent.name not in ("adr", "internals")]
    assert [page.name for page in pages if re.search(r"\]\([./]*(adr|internals)/", page.read_text())] == []


def test_every_table_follows_a_blank_line() -> None:
    """MkDocs would show it as a paragraph."""
    assert [page.name for page in PAGES if re.search(r"(?m)^[^|\n].*\n\|.*\n\| ---", page.read_text())] == []


def test_the_manual_builds_without_warnings(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "mkdocs", "build", "--site-dir", str(tmp_path)]
    built = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert built.returncode == 0, built.stderr
    assert "point-in-time" in (tmp_path / "search/search_index.json").read_text()
