"""Three members that query each other over fake connections."""

from tests.unit.services.galera.shell import FakePeers, Shell
from tests.unit.services.galera.tables import UUID_A

VIEW = "galera-1,galera-2,galera-3"


def three(peers: FakePeers) -> list[Shell]:
    members = [peers.member(f"galera-{n}", f"10.0.0.{n}") for n in (1, 2, 3)]
    for member in members:
        member.rest(seqno=50, uuid=UUID_A, view=VIEW, view_seqno=10)
    return members


def asked(shell: Shell) -> dict[str, dict[str, str]]:
    answers: dict[str, dict[str, str]] = {}
    for line in shell.run("query_all_peers").splitlines():
        words = dict(word.split("=", 1) for word in line.split()[1:])
        answers[words["member"]] = words
    return answers
