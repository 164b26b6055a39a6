"""Measures commands and failures with the production profile, against floors and earlier releases."""

import json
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

from bench import registrations
from bench.failures import Deployed
from bench.production import Data, example, require_disk
from bench.stage import Stage, run_command, timed
from bench.timeline import show, timed_lines
from galera_swarm.cli.client.declared import read_declared
from galera_swarm.cli.client.hosts import hosts, targets
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.operations.repair.drift import plan_repairs
from galera_swarm.cli.status.live import ask_stack
from galera_swarm.workstation.checkout import BIN, BUILT_PLUGINS, PULUMI_HOME
from providers.containers import require_container
from providers.ssh import Session, connect
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.full_stack import images_of
from tests.e2e.releases import checkout_of
from tests.e2e.stack import ROOT, Stack

#: The releases that `up` and `down`, and the failures, are compared with.
DEPLOYED, CRASHED = "22ad1f6f", "39b5e9bc"
PAIRS = 5
#: What a user would run on the server for `sql -e` and `logs`.
_BY_HAND = {
    ("ssh", "galera-1", "true"): "true",
    ("logs", "galera-1"): f'{require_container("galera-1")}; docker logs "$c"',
    ("sql", "-e", "SELECT 1"): f'{require_container("galera-1")}; docker exec "$c"'
    " mariadb --defaults-file=/dev/shm/galera-swarm/client.cnf -e 'SELECT 1'",
}


@dataclass(frozen=True)
class Cost:
    """The cost of one command, in elapsed seconds and in the workstation's CPU seconds."""

    wall: float
    cpu: float


def deployed(stage: Stage) -> None:
    """Measure all parts on today's stack. No other stack runs while it is measured."""
    today = subprocess.check_output(["git", "stash", "create"], cwd=ROOT, text=True).strip() or "HEAD"
    data, released = Data(stage.stack_mib, "MiB"), {}
    require_disk(16 + 8 * data.gib)  # the servers' disks are sparse, so an unused gcache takes nothing
    with sandbox_up():
        bring_images(*images_of(example()))
        if "deploy" in stage.wanted:
            with stage.attempt(), _project(DEPLOYED, "old") as old:
                released["up"] = _change(old, "up")
                _running(DEPLOYED, old)
                released["down"] = _change(old, "down")
        with _project(today, "new") as new:

            def compare(verb: str, target: float) -> None:
                took = _change(new, verb)
                if verb in released:
                    stage.ratio("deploy", f"{verb} against {DEPLOYED}", took, released[verb], target)

            compare("up", 1.0)
            stack = _running("today", new)
            if "commands" in stage.wanted:
                _commands(stage, new)
            if stage.wanted & {"failures", "gcache"}:
                with stage.attempt():
                    _failures(stage, new, stack, data)
            compare("down", 0.5)


def _commands(stage: Stage, project: Path) -> None:
    def compare(floor: Callable[[], Cost], target: float, *words: str, floor_name: str = "its floor") -> None:
        pairs = [(floor(), _command(project, *words)) for _ in range(PAIRS)]
        _note(stage, f"{words[0]} against {floor_name}", pairs, target)

    with stage.attempt():
        compare(partial(_floor_of_preview, project), 1.35, "preview")
    with stage.attempt(), _replayed(project, plan_repairs) as repair_check:
        floor = partial(_floor_of_preview, project, beside=repair_check)
        for command in ("preview", "up"):
            compare(floor, 1.25, command, floor_name="Pulumi's floor and the repair check's queries")
    with stage.attempt(), _replayed(project, _ask_status) as at_once:
        compare(at_once, 1.3, "status")
    with stage.attempt():
        for words, script in _BY_HAND.items():
            compare(_plain_ssh(project, script), 2.5, *words)


def _failures(stage: Stage, project: Path, stack: Deployed, data: Data) -> None:
    """Measure each baseline between two runs of today's code. The release runs beside today's idle stack."""

    def compare(step: str, name: str, theirs: Sequence[dict[str, float]], target: float) -> None:
        ours.append(stack.crashes(stage))
        for what in ours[0]:
            new, old = (statistics.mean(turn[what] for turn in side) for side in (ours[-2:], theirs))
            stage.ratio(step, f"{data}, {what}: against {name}", new, old, target)

    def resize(**keys: int) -> None:
        stack.await_quiet()
        _stack_file(project, "new").set("database", example()["database"] | keys)
        _change(project, "up")

    stack.load(data)
    ours = [stack.crashes(stage)]
    if "failures" in stage.wanted:
        with stage.attempt():
            with _project(CRASHED, "past") as place:
                _change(place, "up")
                release = _running(CRASHED, place)
                release.load(data)
                turns = [release.crashes(stage)]
            compare("failures", CRASHED, turns, 0.5)
    if "gcache" in stage.wanted:
        resize(gcacheMb=256)
        turns = [stack.crashes(stage), stack.crashes(stage)]
        resize()
        compare("gcache", "a gcache of 256 MB", turns, 1.25)
    stack.await_quiet()


def _change(project: Path, verb: str) -> float:
    words = [sys.executable, "tools/cli", verb, *["--yes"] * (verb == "down")]
    return show(f"{verb} of {project.name}", timed_lines(words, project))


def _running(name: str, project: Path) -> Deployed:
    words = [sys.executable, "tools/run", "pulumi", "--stack=dev", "stack", "output", "-j", "--show-secrets"]
    return Deployed(name, json.loads(subprocess.check_output(words, cwd=project)))


def _stack_file(project: Path, prefix: str) -> Stack:
    stack = Stack("dev", project / "Pulumi.dev.yaml", example())
    stack.set("servers.hostnamePrefix", prefix)
    return stack


def _note(stage: Stage, what: str, pairs: Sequence[tuple[Cost, Cost]], target: float) -> None:
    sides = [
        f"{statistics.median(cost.wall for cost in side):.2f} s"
        f" ({statistics.median(cost.cpu for cost in side):.2f} s of CPU)"
        for side in zip(*pairs, strict=True)
    ]
    ratio = statistics.median(ours.wall / theirs.wall for theirs, ours in pairs)
    stage.note("commands", what, ratio, unit="times", target=target, note=f"{sides[1]} for {sides[0]}")


@contextmanager
def _project(commit: str, prefix: str) -> Iterator[Path]:
    """Yield a checkout whose dev stack is the production profile, and is destroyed at the end.

    It uses this checkout's Pulumi and sandbox, so its own setup and sandbox commands do nothing.
    """
    with tempfile.TemporaryDirectory(prefix=f"{prefix}-") as directory:
        place = checkout_of(commit, Path(directory))
        (place / ".tools").mkdir()
        for installed in (PULUMI_HOME, BIN, BUILT_PLUGINS):
            (place / installed.relative_to(ROOT)).symlink_to(installed)
        # Their packages have moved since 0.7.0.
        (sandbox_main,), (steps_file,) = (
            place.glob(f"**/{path}") for path in ("sandbox/__main__.py", "install/steps.py")
        )
        sandbox_main.write_text("")
        with steps_file.open("a") as steps:
            steps.write("Step.is_done = lambda self: True\n")
        _stack_file(place, prefix)
        _command(place, "preview")  # compiles the modules
        try:
            yield place
        finally:
            _command(place, "down", "--yes")


def _floor_of_preview(project: Path, beside: Callable[[], object] = lambda: None) -> Cost:
    """Return the cost of a plain `pulumi preview` of a program that only registers the same resources.

    `beside` runs at the same time, and competes for the CPU.
    """
    pulumi, program = [sys.executable, "tools/run", "pulumi", "--stack=dev"], project / "__main__.py"
    stack_file = project / "Pulumi.dev.yaml"
    config = stack_file.read_text()
    run_command([*pulumi, "stack", "export", "--show-secrets", f"--file={registrations.STATE}"], cwd=project)
    ours = program.read_text()
    program.write_text(Path(registrations.__file__).read_text())
    try:
        with ThreadPoolExecutor() as pool:
            other_work = pool.submit(beside)
            cost = _cost([*pulumi, "preview", "--expect-no-changes", "--suppress-outputs"], project)
            other_work.result()
        return cost
    finally:
        program.write_text(ours)
        stack_file.write_text(config)  # Pulumi adds its salt, after which `preview` would start the sandbox


def _ask_status(stack: DeployedStack) -> object:
    return ask_stack(stack.outputs(), read_declared(stack))


@contextmanager
def _replayed(project: Path, work: Callable[[DeployedStack], object]) -> Iterator[Callable[[], Cost]]:
    """Yield a function that sends the SSH commands of `work` all at once, over logins that are open."""
    outputs = _deployed(project).outputs()
    with (
        mock.patch("galera_swarm.cli.client.hosts.ROOT", project),
        mock.patch.object(Session, "run", autospec=True, side_effect=Session.run) as run,
    ):
        work(_deployed(project))
        servers = targets(outputs).values()
    with ExitStack() as stack, ThreadPoolExecutor(run.call_count) as pool:
        opened = (stack.enter_context(connect(server, deadline_seconds=20)) for server in servers)
        sessions = {session.name: session for session in opened}

        def send(call: Any) -> object:
            return sessions[call.args[0].name].run(*call.args[1:], **call.kwargs)

        yield lambda: Cost(timed(lambda: list(pool.map(send, run.call_args_list))), 0)


def _deployed(project: Path) -> DeployedStack:
    return DeployedStack("dev", {"PULUMI_BACKEND_URL": f"file://{project / '.pulumi-state'}"})


def _plain_ssh(project: Path, script: str) -> Callable[[], Cost]:
    login = next(iter(hosts(_deployed(project).outputs()).values())).login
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
