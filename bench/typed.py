"""Times commands as a user types them: `galera-swarm up` without changes, and `--help`.

The `up` is compared with a plain `pulumi preview`. In a result's title, "A, for one B" is A's time divided by
B's. `Stage` collects the results of `make bench`: `note` records one, with its upper limit as `target`.
"""

import statistics
import sys
from functools import partial

from bench.stage import Stage, run_command, timed
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.stack_config import effective_config
from galera_swarm.cli.operations.lifecycle.exclusive import changing
from tests.e2e.cloud import sandbox_up
from tests.e2e.stack import ROOT, Stack, dev_config

NAME = "bench-typed"
PAIRS = 5
_GALERA_SWARM = (sys.executable, "-m", "galera_swarm")


def typed(stage: Stage) -> None:
    """Measure the commands on the dev stack, and again with backups and monitoring."""
    helps = [timed(partial(run_command, (*_GALERA_SWARM, "--help"))) for _ in range(PAIRS)]
    stage.note("typed", "galera-swarm --help", statistics.median(helps), target=0.3)
    stack = Stack(name=NAME, config_file=ROOT / f"Pulumi.{NAME}.yaml", config=dev_config())
    stack.set("servers.hostnamePrefix", "typed")
    with sandbox_up():
        try:
            _compare(stage, "dev stack")
            for service in ("backup", "monitoring"):
                stack.set(f"{service}.enabled", True)
            _compare(stage, "with backups and monitoring")
        finally:
            stack.take_away()
            stack.config_file.unlink(missing_ok=True)


def _compare(stage: Stage, what: str) -> None:
    """Time the two commands alternately, so that both meet the same load."""
    up = partial(run_command, (*_GALERA_SWARM, "up", "--stack", NAME))
    up()
    words = ("pulumi", "preview", "--stack", NAME, "--config-file", str(effective_config(NAME)))
    preview = partial(run_command, words, EngineStack.open(NAME).environment)
    pairs = [(timed(up), timed(preview)) for _ in range(PAIRS)]
    ups, previews = (statistics.median(column) for column in zip(*pairs, strict=True))
    stage.note(
        "typed",
        f"unchanged up, for one pulumi preview, {what}",
        statistics.median(ours / plain for ours, plain in pairs),
        unit="times",
        target=1.5,
        note=f"{ups:.1f} s and {previews:.1f} s",
    )
    added = statistics.median(timed(_around_a_run) for _ in range(PAIRS))
    figure = f"the lock and the state's copy, for one unchanged up, {what}"
    stage.note("typed", figure, added / (ups - added), unit="times", target=0.1, note=f"{added:.2f} s")


def _around_a_run() -> None:
    """Do only what `up` adds around Pulumi: lock the stack, and renew the state's copy on the servers."""
    with changing(EngineStack.open(NAME), "up"):
        pass
