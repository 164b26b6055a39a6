"""Words that the project no longer uses, with their replacements, and the search for them."""

import re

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


def prose(markdown: str) -> str:
    """Return the text without code and link targets, which may quote identifiers."""
    return re.sub(r"(?ms)^```.*?^```|`[^`\n]+`|\]\([^)]*\)", " ", markdown)


def dialect_in(text: str, words: dict[str, str] = DIALECT) -> dict[str, str]:
    return {
        found[0]: instead
        for word, instead in words.items()
        if (found := re.search(rf"\b(?:{word})(?![\w-])", text, re.IGNORECASE))
    }
