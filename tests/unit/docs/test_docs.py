"""The documentation says what the code does: the reference is fresh, links lead somewhere, commands exist."""

import re
from collections.abc import Iterator
from pathlib import Path

from galera_swarm.launcher.carried import CARRIED
from galera_swarm.settings import reference, schema
from tests.unit.docs.pages import PAGES, ROOT, anchors, name_of

REFERENCE_HEAD = "## Reference"

_LINK = re.compile(r"\]\(([^)#\s]+)(?:#[^)]*)?\)")
_ANCHOR = re.compile(r"\]\(([^)#\s]*)#([^)]+)\)")
_MAKE = re.compile(r"\bmake ([a-z][a-z0-9-]+)\b")
_CODE = re.compile(r"`([^`\n]+)`")


def code_of(page: Path) -> Iterator[str]:
    """Yield every piece of code of a page: indented and fenced lines, and what stands between backticks."""
    fenced = False
    for line in page.read_text().splitlines():
        if line.startswith("```"):
            fenced = not fenced
        elif fenced or line.startswith("    "):
            yield line.strip()
        else:
            yield from _CODE.findall(line)


CODE = [(name_of(page), code) for page in PAGES for code in code_of(page)]


def test_the_configuration_reference_is_fresh() -> None:
    text = (ROOT / "docs/reference/configuration.md").read_text()
    head, _, made = text.partition(f"{REFERENCE_HEAD}\n")
    assert head, f"the page has no heading {REFERENCE_HEAD!r}"
    fresh = made.partition("-->\n")[2].strip()
    assert fresh == reference.markdown().strip(), "run make docs"


def test_links_lead_to_files_of_the_repository() -> None:
    missing = [
        f"{name_of(page)}: {target}"
        for page in PAGES
        for target in _LINK.findall(page.read_text())
        if "://" not in target and not (page.parent / target).exists()
    ]
    assert missing == []


def test_pages_lead_to_files_that_a_project_has() -> None:
    """`galera-swarm new` leaves the tests in the repository."""
    left = [
        f"{name_of(page)}: {target}"
        for page in PAGES
        for target in _LINK.findall(page.read_text())
        if "://" not in target and (page.parent / target).resolve().relative_to(ROOT).parts[0] not in CARRIED
    ]
    assert left == []


def test_links_lead_to_headings_that_exist() -> None:
    missing = [
        f"{name_of(page)}: {target}#{anchor}"
        for page in PAGES
        for target, anchor in _ANCHOR.findall(page.read_text())
        if "://" not in target and anchor not in anchors(page.parent / target if target else page)
    ]
    assert missing == []


def test_make_targets_exist() -> None:
    known = set(re.findall(r"^([a-z][a-z0-9-]*):", (ROOT / "Makefile").read_text(), re.MULTILINE))
    assert [(page, code) for page, code in CODE if not known.issuperset(_MAKE.findall(code))] == []


def test_no_certificate_is_an_argument() -> None:
    """It begins with a dash, and is taken for an option."""
    assert [(page, code) for page, code in CODE if re.search(r"config set .*\$\(cat \S+\.pem", code)] == []


def test_keys_named_in_the_pages_exist() -> None:
    known = {".".join(key.path).replace(".[]", "[]") for key in schema.all_keys()}
    sections = {path.split(".")[0] for path in known}
    key = re.compile(rf"\b(?:{'|'.join(sections)})(?:\.[a-z][A-Za-z]*(?:\[\])?)+$")
    named = {name for _, code in CODE if key.match(name := code.split(":")[0].replace("[0]", "[]"))}
    assert named, "the pages name no key at all"
    assert {name for name in named if name not in known} == set()
