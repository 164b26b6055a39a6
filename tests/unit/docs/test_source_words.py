"""The source and the tests use the manual's terms, except in names that are stored or released."""

import re

import pytest

from galera_swarm.carried import own_files
from tests.unit.docs.dialect import DIALECT, dialect_in, prose
from tests.unit.docs.pages import ROOT

#: `authority` is part of configuration keys, outputs and commands, so the code uses it too.
WORDS = {word: instead for word, instead in DIALECT.items() if "authorit" not in word}
#: Also words that are ordinary in prose, but were overused as names.
CODE_WORDS = WORDS | {r"said|told": "message, output, reported", r"onlooker": "callback"}

#: Names that may appear anywhere. They are in Pulumi's state, volumes, backups, users' programs, or in the
#: records of test runs.
NAMES = re.compile(
    r"""ClusterBirth\w* | BirthOffer | birth_(offer|provider) | ANEW | \b(born|proof|told)=
    | (["']|\\n)(birth|born|proof)(["']|\\+t) | [/-](birth|born|proof)\b | \b(birth|proof)/ | proof\ +of\b
    | birth\.(sh|draft) | lb-door | test_birth\.py | backup_proof""",
    re.VERBOSE,
)

#: Further stored or released names, by the start of the paths that define or use them.
NAMES_IN = {
    "bench/steps.py": r"\bmend\b",
    "components/galera/": r"\n(waves|EtcdDoor) = ",
    "components/security_group.py": r"\ndoors = ",
    "components/service_spec.py": r"\bproof\b",
    "components/stack.py": r"[Oo]nlooker",
    "components/swarm_service.py": r"\b[Pp]roof\b",
    "operations/deploy/lineage.py": r"\bborn\b",
    "operations/state_copy/": r"\.born\b",
    "providers/galera/": r"\bborn\b",
    "providers/patience.py": r"\btold\b",
    "providers/pki/expired.py": r"\bdoors\b",
    "providers/ssh/login.py": r"\btold\b",
    "providers/swarm/": r"\bProof\b",
    "sandbox/cli/faults.py": r"\bmend\b",
    "services/backup/backup_agent/notebook.py": r"\n(born|proof)  ",
    "services/galera/": r"\b(confirm_)?birth\b|#   born ",
    "settings/model/load_balancer.py": r"\bDoor\b",
    "settings/running.py": r"\ntold = ",
    "tests/e2e/services/test_aerospike.py": '"told "',
    "tests/faults/storm/supervised.py": "vote born",
    "tests/unit/components/test_former_names.py": r'[Oo]nlooker|"told"|"doors"',
    "tests/unit/providers/test_patience.py": '"told"',
    "tests/unit/providers/swarm/test_running_service.py": r"\bProof\b|as_proof",
}

#: Released files whose text is stored in a resource or an image. Rewording one restarts what it runs in.
DEPLOYED = re.compile(
    r"""services/(aerospike/discovery | consul/entrypoint | wordpress/install\.php)
    | services/load_balancer/(discovery|members|writer)\.lua
    | sandbox/images/(node/node-init | (node-systemd|registry)/Dockerfile)""",
    re.VERBOSE,
)
FILES = [
    path
    for path in own_files(ROOT)
    if not (DEPLOYED.match(path) or path.endswith((".md", ".png", ".svg", ".sum")))
    and not path.endswith(("docs/dialect.py", "docs/test_manual.py", "docs/test_source_words.py"))
]


def dialect_of(text: str, allowed: str = "", words: dict[str, str] = CODE_WORDS) -> dict[str, str]:
    """Return the dialect in a file's text, including in the parts of snake_case and CamelCase names."""
    text = NAMES.sub(" ", prose(text))
    text = re.sub(allowed, " ", text) if allowed else text
    return dialect_in(re.sub(r"\\[nt]|_|(?<=[a-z])(?=[A-Z])", " ", text), words)


def test_dialect_is_found_in_names_and_comments_but_not_in_stored_names() -> None:
    text = 'class FrontDoor(ClusterBirth):\n    made_anew = "born"  # for good, like `waves`'
    assert sorted(dialect_of(text)) == ["Door", "anew", "for good"]


def test_source_and_tests_use_the_fields_terms() -> None:
    found = {}
    for path in FILES:
        allowed = "|".join(names for start, names in NAMES_IN.items() if path.startswith(start))
        words = CODE_WORDS if path.endswith(".py") or path.startswith("services/") else WORDS
        if dialect := dialect_of((ROOT / path).read_text(errors="replace"), allowed, words):
            found[path] = dialect
    assert found == {}


@pytest.mark.parametrize("start", NAMES_IN)
def test_every_exception_is_still_needed(start: str) -> None:
    texts = (prose((ROOT / path).read_text()) for path in FILES if path.startswith(start))
    assert any(re.search(NAMES_IN[start], NAMES.sub(" ", text)) for text in texts)
