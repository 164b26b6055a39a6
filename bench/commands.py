"""Everyday commands on a stack with load balancers and backups, beside release 0.3.0 and plain `ssh`."""

import resource
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any
from unittest import mock

import yaml  # type: ignore[import-untyped]

from bench import registrations
from bench.stage import Stage, run_command, timed
from client.hosts import hosts, targets
from client.outputs import Outputs
from client.stack import DeployedStack
from providers.containers import require_container
from providers.ssh import Session, connect
from status.live import ask_stack
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.full_stack import images_of
from tests.e2e.galera_stack.test_takeover import IMAGES, checkout_of
from tests.e2e.stack import ROOT, dev_config
from tools.checkout import BIN, BUILT_PLUGINS, PULUMI_HOME

RELEASE = "fbccfe4"
PAIRS = 5
#: What a user would run on the server for `sql -e` and `logs`. The monitor account needs no password.
_BY_HAND = {
    ("ssh", "galera-1", "true"): "true",
    ("logs", "galera-1"): f'{require_container("galera-1")}; docker logs "$c"',
    ("sql", "-e", "SELECT 1"): f'{require_container("galera-1")}; docker exec "$c"'
    " mariadb --defaults-file=/dev/shm/galera-swarm/monitor.cnf -e 'SELECT 1'",
}


@dataclass(frozen=True)
class Cost:
    """Seconds of one command: on the clock, and of the processor on the workstation."""

    wall: float
    cpu: float


def commands(stage: Stage) -> None:
    """The two stacks run side by side. Today's `up` and `down` have the other stack's load against them."""
    config = dev_config() | {"loadBalancer": {"enabled": True}, "backup": {"enabled": True}}
    today = subprocess.check_output(["git", "stash", "create"], cwd=ROOT, text=True).strip() or "HEAD"
    with sandbox_up(), _project(RELEASE, "old", config) as old, _project(today, "new", config) as new:
        bring_images(*IMAGES[RELEASE][:4], *images_of(config))

        def compare(what: str, words: Sequence[str], target: float, pairs: int = PAIRS) -> None:
            costs = [(_command(old, *words), _command(new, *words)) for _ in range(pairs)]
            _note(stage, f"{what}, for {RELEASE}'s", costs, target)

        for project in (old, new):
            _command(project, "preview")  # compiles the modules
        compare("first up", ["up"], 0.7, pairs=1)
        compare("status", ["status"], 0.5)
        compare("unchanged preview", ["preview"], 0.6)
        compare("unchanged up", ["up"], 0.6)
        floors = [(_command(old, "preview"), _floor_of_preview(new)) for _ in range(PAIRS)]
        _note(stage, f"floor of the preview, for {RELEASE}'s", floors, 0.6)
        with _floor_of_status(new) as at_once:
            floors = [(_command(old, "status"), at_once()) for _ in range(PAIRS)]
        _note(stage, f"floor of status, for {RELEASE}'s", floors, 0.5)
        for words, script in _BY_HAND.items():
            plain, ours = _plain_ssh(new, script), partial(_command, new, *words)
            _note(stage, f"{words[0]}, for plain ssh", [(plain(), ours()) for _ in range(2 * PAIRS)], 2.5)
        last, first = _command(new, "down", "--yes"), _command(old, "down", "--yes")
        _note(stage, f"down, for {RELEASE}'s", [(first, last)], 0.7)


def _note(stage: Stage, what: str, pairs: Sequence[tuple[Cost, Cost]], target: float) -> None:
    sides = [
        f"{statistics.median(one.wall for one in side):.2f} s"
        f" ({statistics.median(one.cpu for one in side):.2f} s of CPU)"
        for side in zip(*pairs, strict=True)
    ]
    ratio = statistics.median(ours.wall / theirs.wall for theirs, ours in pairs)
    stage.note("commands", what, ratio, unit="times", target=target, note=f"{sides[1]} for {sides[0]}")


@contextmanager
def _project(commit: str, prefix: str, config: dict[str, object]) -> Iterator[Path]:
    """A checkout whose dev stack has this configuration, and is destroyed at the end.

    It uses this checkout's Pulumi and sandbox, so its own setup and sandbox commands do nothing.
    """
    with tempfile.TemporaryDirectory() as directory:
        place = checkout_of(commit, Path(directory))
        (place / ".tools").mkdir()
        for installed in (PULUMI_HOME, BIN, BUILT_PLUGINS):
            (place / installed.relative_to(ROOT)).symlink_to(installed)
        (place / "sandbox" / "__main__.py").write_text("")
        with (place / "tools" / "install" / "steps.py").open("a") as steps:
            steps.write("Step.is_done = lambda self: True\n")
        servers = {**dev_config()["servers"], "hostnamePrefix": prefix}
        sections = {f"galera-swarm:{name}": one for name, one in {**config, "servers": servers}.items()}
        (place / "Pulumi.dev.yaml").write_text(yaml.safe_dump({"config": sections}))
        try:
            yield place
        finally:
            _command(place, "down", "--yes")


def _floor_of_preview(project: Path) -> Cost:
    """Plain `pulumi preview` of a program that only registers the same resources."""
    pulumi, program = [sys.executable, "tools/run", "pulumi", "--stack=dev"], project / "__main__.py"
    run_command([*pulumi, "stack", "export", "--show-secrets", f"--file={registrations.STATE}"], cwd=project)
    ours = program.read_text()
    program.write_text(Path(registrations.__file__).read_text())
    try:
        return _cost([*pulumi, "preview", "--expect-no-changes", "--suppress-outputs"], project)
    finally:
        program.write_text(ours)


@contextmanager
def _floor_of_status(project: Path) -> Iterator[Callable[[], Cost]]:
    """Yields a function that sends the commands of `status` all at once, over logins that are open."""
    outputs = _outputs(project)
    with (
        mock.patch("client.hosts.ROOT", project),
        mock.patch.object(Session, "run", autospec=True, side_effect=Session.run) as run,
    ):
        ask_stack(outputs)
        servers = targets(outputs).values()
    with ExitStack() as stack, ThreadPoolExecutor(run.call_count) as pool:
        opened = (stack.enter_context(connect(one, deadline_seconds=20)) for one in servers)
        sessions = {one.name: one for one in opened}

        def send(call: Any) -> object:
            return sessions[call.args[0].name].run(*call.args[1:], **call.kwargs)

        yield lambda: Cost(timed(lambda: list(pool.map(send, run.call_args_list))), 0)


def _outputs(project: Path) -> Outputs:
    return DeployedStack("dev", {"PULUMI_BACKEND_URL": f"file://{project / '.pulumi-state'}"}).outputs()


def _plain_ssh(project: Path, script: str) -> Callable[[], Cost]:
    login = next(iter(hosts(_outputs(project)).values())).login
    return partial(_cost, ["ssh", *login.openssh_options(project), *login.destination, script], project)


def _command(project: Path, *words: str) -> Cost:
    return _cost([sys.executable, "tools/cli", *words], project)


def _cost(command: Sequence[str], project: Path) -> Cost:
    used = _cpu()
    wall = timed(partial(run_command, command, cwd=project))
    return Cost(wall, _cpu() - used)


def _cpu() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
