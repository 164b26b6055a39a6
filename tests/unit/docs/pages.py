"""The pages of the manual, and their anchors."""

import re
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[3]
PAGES = sorted([*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md")])


def name_of(page: Path) -> str:
    return str(page.relative_to(ROOT))


def anchors(page: Path) -> set[str]:
    """Return the names of a page's headings, as links have them."""
    headings = re.findall(r"^#+ (.+)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


CONTAINER_PAGE = ROOT / "docs" / "how-to" / "any-container.md"
CONTAINER_EXAMPLES = re.findall(
    r"```python\n(.*?)```", CONTAINER_PAGE.read_text().partition("## In a program of your own")[0], re.DOTALL
)

RULES = yaml.safe_load((ROOT / "galera_swarm/services/monitoring/alerts.yml").read_text())
ALERTS = {
    rule["alert"]: rule["annotations"]
    for group in RULES["groups"]
    for rule in group["rules"]
    if "alert" in rule
}
