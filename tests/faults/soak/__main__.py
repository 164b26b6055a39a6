"""Injects faults into a stack while it does something else. The stack and its history stay for the next run.

Exit code 1: a write was lost, or the cluster did not heal. 3: any other finding.
"""

import argparse
import sys

from tests.faults.soak.activities import ACTIVITIES
from tests.faults.soak.faults import FAULTS, undo
from tests.faults.soak.journal import EXTENTS, Journal, Plan
from tests.faults.soak.rounds import Round, prepare
from tests.faults.soak.site import Site


def _options() -> argparse.Namespace:
    names = (
        f"Activities: {', '.join(ACTIVITIES)}. Faults: {', '.join(FAULTS)}. Servers: {', '.join(EXTENTS)}."
    )
    parser = argparse.ArgumentParser(prog="make soak SOAK=", description=__doc__, epilog=names)
    parser.add_argument(
        "plans", nargs="*", type=Plan.named, metavar="ROUND", help="ACTIVITY:FAULT[:SERVERS[:SEED]]"
    )
    parser.add_argument(
        "--rounds", type=int, help="without ROUND; by default one for each pair that has not run"
    )
    parser.add_argument("--commit", help="deploy this commit's program")
    parser.add_argument("--report", action="store_true", help="only show what has run")
    parser.add_argument("--remove", action="store_true", help="destroy the stack, and delete its history")
    return parser.parse_args()


def main() -> int:
    options = _options()
    site = Site("soak", options.commit)
    journal, areas = Journal(site.directory / "rounds.jsonl"), set[str]()
    count = len(journal.open_pairs()) if options.rounds is None else options.rounds
    try:
        if options.remove:
            undo(site.servers())
            site.remove()
        elif not options.report:
            if prepare(site, journal):
                return 1
            for plan in options.plans or (journal.next_plan() for _ in range(count)):
                areas |= set(Round(site, journal, plan).run().findings)
                if areas & {"data", "healing"}:
                    return 1  # the next round would destroy the evidence
    finally:
        print(journal.report())
    return 3 if areas else 0


if __name__ == "__main__":
    sys.exit(main())
