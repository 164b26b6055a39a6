"""Parses what members report, for `status` and `up`: `TEXT [v1 CODE]`, in their log and their replies.

Programs act on the code; the text is for people and may change in any release. Members that were deployed
before there were codes log text alone, and its known phrases are mapped to the same codes.
"""

import re
from dataclasses import dataclass

from providers.galera.evidence import PREFIX

VERSION = 1

DISK_FULL = "disk-full"
SST_PROGRESS = "sst-progress"
UPGRADE_PROGRESS = "upgrade-progress"
UPGRADE_FAILED = "upgrade-failed"

_TAGGED = re.compile(r"(?P<text>.*) \[v(?P<version>[0-9]{1,4}) (?P<rest>[^\[\]]+)\]")
#: How the lines of members without codes begin. These members no longer change, so neither does this table.
_OLD_PHRASES = {
    "SST: ": SST_PROGRESS,
    "mariadb-upgrade: ": UPGRADE_PROGRESS,
    "the server's own tables could not be upgraded: ": UPGRADE_FAILED,
}


@dataclass(frozen=True, kw_only=True)
class Report:
    """One line of a member. code: empty if the line has none, or one of a version that is not known here."""

    code: str
    text: str


def parse_report(line: str) -> Report:
    """Parse a log line, with or without its prefix, or the member's `reason` or `incident`."""
    line = line.removeprefix(PREFIX).rstrip()
    if tagged := _TAGGED.fullmatch(line):
        is_known = int(tagged["version"]) == VERSION
        return Report(code=tagged["rest"].partition(" ")[0] if is_known else "", text=tagged["text"])
    code = next((code for phrase, code in _OLD_PHRASES.items() if line.startswith(phrase)), "")
    return Report(code=code, text=line)
