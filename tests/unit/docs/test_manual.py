"""The manual uses the field's terms, builds with MkDocs, and keeps old alerts' links working."""

import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.unit.docs.test_docs import PAGES, ROOT, anchors, name_of

DOCS = ROOT / "docs"
#: operations.md consists of old headings.
CURRENT = [page for page in PAGES if page != DOCS / "operations.md"]

#: Words that have no ordinary use in this manual, and what to write instead.
DIALECT = {
    r"proofs?": "restore test, readiness check",
    r"birth|born": "initial bootstrap",
    r"stand-ins?": "sandbox, fake",
    r"anew": "again, recreate, restart",
    r"makers'?": "upstream",
    r"mend(s|ed|ing)?": "fix, patch",
    r"doors?": "port, firewall rule",
    r"waves?": "batch of a rolling restart",
    r"holes?": "vulnerability",
    r"(?<!certificate )authorit(y|ies)": "CA",
    r"operator's word": "override",
    r"(stop|leave)s? in order(?! to| of)": "gracefully",
    r"release lines?": "release series",
    r"as ever": "as usual",
    r"for good": "permanently",
}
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

RULES = yaml.safe_load((ROOT / "services/monitoring/alerts.yml").read_text())
ALERTS = {
    rule["alert"]: rule["annotations"]
    for group in RULES["groups"]
    for rule in group["rules"]
    if "alert" in rule
}


def prose(markdown: str) -> str:
    """Return the text without code and link targets, which may quote identifiers."""
    return re.sub(r"(?ms)^```.*?^```|`[^`\n]+`|\]\([^)]*\)", " ", markdown)


def dialect_in(text: str, words: dict[str, str] = DIALECT) -> dict[str, str]:
    return {
        found[0]: instead
        for word, instead in words.items()
        if (found := re.search(rf"\b(?:{word})(?![\w-])", text, re.IGNORECASE))
    }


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
