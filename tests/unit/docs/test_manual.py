"""The manual uses the field's terms, builds with MkDocs, and keeps old alerts' links working."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.unit.docs.dialect import dialect_in, prose
from tests.unit.docs.pages import ALERTS, PAGES, ROOT, anchors, name_of

DOCS = ROOT / "docs"
#: operations.md consists of old headings.
CURRENT = [page for page in PAGES if page != DOCS / "operations.md"]

SEARCH_TERMS = (
    "metrics", "CA", "point-in-time recovery", "PITR", "failover", "RPO", "RTO", "retention",
    "rolling restart", "rolling upgrade", "SST", "IST", "restore test", "expires", "end-of-life",
    "split brain", "flow control",
)  # fmt: skip

#: The headings of operations.md that the alerts of release 0.2.0 link to.
OLD_ANCHORS = """a-disk-fills-up a-load-balancer-is-down a-member-is-parked a-server-is-lost-for-good
    a-service-ends-again-and-again certificates consul-has-no-leader etcd-needs-help monitoring-sees-nothing
    the-quorum-is-lost the-site-does-not-answer the-swarm-has-no-leader what-to-watch
    writes-wait-for-a-member"""


def test_dialect_is_found_in_prose_only() -> None:
    text = "A certificate authority, `birth`, [a link](birth.md), a command\n```\nproof\n```\nmade anew"
    assert list(dialect_in(prose(text))) == ["anew"]


@pytest.mark.parametrize("page", CURRENT, ids=name_of)
def test_pages_use_the_fields_terms(page: Path) -> None:
    assert dialect_in(prose(page.read_text())) == {}


@pytest.mark.parametrize("term", SEARCH_TERMS)
def test_a_search_for_the_term_finds_more_than_the_glossary(term: str) -> None:
    pages = [page for page in CURRENT if DOCS in page.parents and page.name != "glossary.md"]
    flags = 0 if term.isupper() else re.IGNORECASE
    assert any(re.search(rf"\b{term}\b", page.read_text(), flags) for page in pages)


def test_the_links_in_old_alerts_keep_working() -> None:
    assert set(OLD_ANCHORS.split()) <= anchors(DOCS / "operations.md")


@pytest.mark.parametrize("alert", ALERTS)
def test_every_alert_is_documented_and_has_a_runbook(alert: str) -> None:
    assert f"`{alert}`" in (DOCS / "reference/alerts.md").read_text()
    assert f"`{alert}`" in (DOCS / "runbooks/index.md").read_text()
    page, _, anchor = ALERTS[alert]["help"].partition("#")
    assert anchor in anchors(ROOT / page)
    assert dialect_in(re.sub(r"{{.*?}}", "", ALERTS[alert]["summary"])) == {}


def test_the_manual_builds_without_warnings(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "mkdocs", "build", "--site-dir", str(tmp_path)]
    built = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert built.returncode == 0, built.stderr
    assert "point-in-time" in (tmp_path / "search/search_index.json").read_text()
