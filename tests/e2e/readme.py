"""Types the README's commands, in their order, into a terminal of a fresh machine."""

import re
from contextlib import closing

from galera_swarm.sandbox.nodes.image_sources import Release
from tests.e2e.cloud import ROOT
from tests.e2e.fresh_machine import Terminal, fresh_machine

_COUNT_MEMBERS = "SELECT CONCAT('members: ', COUNT(*)) FROM mysql.wsrep_cluster_members;"
ANSWERS = {
    r"\[Y/n\]": "y\r",
    r"galera-\d \[\(none\)\]> ": f"{_COUNT_MEMBERS}\rquit\r",
    r"Do you want to perform this update\?": "yes\r",
    r"\[y/N\]": "y\r",
    r"Type prod to": "prod\r",
}


def blocks(page: str) -> list[list[str]]:
    """Return the command lines of each shell block of a page."""
    return [block.splitlines() for block in re.findall(r"(?ms)^```sh\n(.*?)^```", (ROOT / page).read_text())]


def command_of(line: str) -> str:
    return line.partition(" #")[0].strip()


def follow_as_root(release: Release) -> None:
    """Follow the README. Every command must succeed and show its result, and nothing may be left behind."""
    with fresh_machine(release) as machine, closing(Terminal(machine, ANSWERS)) as terminal:
        shown = {command_of(line): terminal.type(line) for block in blocks("README.md") for line in block}
        left_behind = machine.run("docker ps --all --quiet; docker volume ls --quiet")
    assert "3 of 3 members Synced" in shown["make up"]
    assert re.search(r"\d{3,} passed", shown["make test"])
    assert "members: 3" in shown["galera-swarm sql"]
    assert "3 of 3 members Synced" in shown["galera-swarm status"]
    for command in ("pulumi preview --diff --stack dev", "pulumi up --stack dev"):
        assert re.search(r"Resources:\s+\d+ unchanged", shown[command]), shown[command][-2000:]
    assert left_behind == ""
