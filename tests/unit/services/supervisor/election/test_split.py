"""Split brain: which of two Primary components notices it, and which one stops."""

import pytest

from tests.unit.services.galera.cases import primary
from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import UUID_B, Answer

ALONE, TWO = ("g1",), ("g2", "g3")
PROMOTED = primary("g1", view=ALONE, lineage="7/aa,15/bb")
LEFT = primary("g2", view=TWO, lineage="7/aa")
LEFT_TOO = primary("g3", view=TWO, lineage="7/aa")


def judged(shell: Shell, me: str, *answers: Answer) -> str:
    """Return the judgement of member `me`, given these answers."""
    table = "\n".join([f"self {me}", "absent ", *(answer.line() for answer in answers)])
    return shell.run("classify_split", stdin=table + "\n")


def test_the_side_that_a_promotion_left_behind_stops(shell: Shell) -> None:
    output = judged(shell, "g2", PROMOTED, LEFT, LEFT_TOO)
    assert output == "behind g1 continued as Primary without this component from seqno 15"
    assert judged(shell, "g3", PROMOTED, LEFT_TOO).startswith("behind ")


def test_the_promoted_side_stays(shell: Shell) -> None:
    output = judged(shell, "g1", PROMOTED, LEFT, LEFT_TOO)
    assert output.startswith("ahead g2,g3 is also Primary")
    assert "seqno 15" in output


@pytest.mark.parametrize(
    ("mine", "theirs"), [("7/aa,15/bb", "7/aa,14/cc"), ("7/aa", "7/aa"), ("-", "-"), ("15/bb", "7/aa")]
)
def test_neither_side_stops_if_the_promoted_one_is_unknown(shell: Shell, mine: str, theirs: str) -> None:
    output = judged(shell, "g2", PROMOTED.but(lineage=theirs), LEFT.but(lineage=mine))
    assert output.startswith("torn g1 ")


@pytest.mark.parametrize(
    "other",
    [
        PROMOTED.but(view=("g1", "g2", "g3")),  # has not yet noticed that we left or joined
        PROMOTED.but(view=("g1", "g3")),
        PROMOTED.but(view=("g4",)),  # its recorded view is stale
        PROMOTED.but(view=()),
        PROMOTED.but(uuid=UUID_B, view_uuid=UUID_B),
        PROMOTED.but(view_uuid=UUID_B),
        PROMOTED.but(phase="nonprimary"),
        PROMOTED.but(phase="joining"),
    ],
)
def test_no_other_component_of_this_history_is_primary(shell: Shell, other: Answer) -> None:
    assert judged(shell, "g2", other, LEFT, LEFT_TOO) == ""


def test_a_member_that_missed_its_own_promotion_uses_its_peers_lineage(shell: Shell) -> None:
    ours = ("g1", "g2")
    mate = PROMOTED.but(view=ours, lineage="7/aa,9/cc,15/bb")
    unlearnt = primary("g2", view=ours, lineage="7/aa")
    left = [primary(name, view=("g3", "g4", "g5"), lineage="7/aa,9/cc") for name in ("g3", "g4", "g5")]
    assert judged(shell, "g2", mate, unlearnt, *left).startswith("ahead g3,g4,g5 ")
    assert judged(shell, "g2", mate.but(phase="stopping"), unlearnt, *left).startswith("behind ")


def test_one_that_was_promoted_twice_outlives_the_rest(shell: Shell) -> None:
    """Three components, each promoted without those before it, and seven members."""
    first = [primary(name, view=("g4", "g5", "g6", "g7")) for name in ("g4", "g5", "g6", "g7")]
    second = [primary(name, view=("g2", "g3"), lineage="15/bb") for name in ("g2", "g3")]
    third = primary("g1", view=("g1",), lineage="15/bb,18/cc")
    everybody = [third, *second, *first]
    words = [judged(shell, f"g{n}", *everybody).split()[0] for n in range(1, 8)]
    assert words == ["ahead", *["behind"] * 6]


@pytest.mark.parametrize("mine", [LEFT.but(view=()), LEFT.but(view=("g3",)), LEFT.but(phase="joining")])
def test_a_member_with_a_doubtful_view_makes_no_judgement(shell: Shell, mine: Answer) -> None:
    assert judged(shell, "g2", PROMOTED, mine) == ""


#: Consecutive checks, each of which prints its result.
POLLS = """
split="" split_reported=""
stop_for_election() {{ echo left; exit; }}
query_all_peers() {{ echo asked >&3; ((peer_timeout <= 4)) || echo "waits $peer_timeout s" >&2; }}
classify_split() {{ cat >/dev/null; sed -n "${{look}}p" <<<'{words}'; }}
look=0
exec 3>"$run_dir/asked_count"
for phase in {phases}; do
    ((++look))
    check_split_brain "$phase"
done
"""
BEHIND, TORN = "behind g1 went on", "torn g1 Primary too"


def polls(shell: Shell, *words: str, is_peer_outside: bool = True, phases: str = "") -> list[str]:
    script = POLLS.format(words="\n".join(words), phases=phases or " ".join(["primary"] * len(words)))
    (shell.run_dir / ("peer-outside" if is_peer_outside else "other")).touch()
    return shell.run(script).splitlines()


def test_a_server_is_stopped_only_after_two_equal_results(shell: Shell) -> None:
    left = [
        "galera-swarm: split brain: g1 went on [v1 split-brain]",
        "galera-swarm: Stopping the server to compare positions",
        "left",
    ]
    assert polls(shell, BEHIND, BEHIND) == left
    assert polls(shell, BEHIND) == []
    assert polls(shell, BEHIND, "", BEHIND) == []
    assert polls(shell, BEHIND, TORN, BEHIND) == []
    assert polls(shell, BEHIND, BEHIND, phases="primary nonprimary") == []


def test_an_undecidable_split_is_reported_and_both_sides_stay(shell: Shell) -> None:
    output = "galera-swarm: split brain: g1 Primary too [v1 split-brain]"
    assert polls(shell, TORN, TORN, TORN) == [output]
    assert polls(shell, TORN, TORN, "", TORN, TORN) == [output, output], "another one, later"


def test_no_peer_is_queried_while_all_are_in_the_view(shell: Shell) -> None:
    assert polls(shell, BEHIND, BEHIND, is_peer_outside=False) == []
    assert (shell.run_dir / "asked_count").read_text() == ""
    assert polls(shell, BEHIND, "") == []
    assert (shell.run_dir / "asked_count").read_text() == "asked\nasked\n"
