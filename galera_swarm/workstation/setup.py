"""Sets this checkout up, so that `make up` can work: Python packages, Pulumi, its plugins, SSH, Docker.

Everything is installed inside the checkout, except the distribution's packages. A second run finds everything
in place and returns at once.
"""

import argparse
import sys
import time

from galera_swarm.workstation.checkout import DEV_STACK, IS_OWN_PROGRAM
from galera_swarm.workstation.environment import is_local
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import docker_engine, engine_install, plugin_install, python_packages
from galera_swarm.workstation.install.background_build import BackgroundBuild
from galera_swarm.workstation.install.packages import programs_step
from galera_swarm.workstation.install.steps import Step, perform
from galera_swarm.workstation.progress import duration, print_step


def main(arguments: list[str] | None = None) -> int:
    """Run the steps that are asked for; returns the exit status."""
    options = _parser().parse_args(arguments)
    begun = time.monotonic()
    try:
        if options.check:
            python_packages.enter_or_report()
        elif not options.only:  # the stack file decides which steps there are
            python_packages.install_and_enter(update=True)
        elif "venv" not in options.only:
            python_packages.install_and_enter(update=False)
        steps = [step for name in options.only or [None] for step in chosen(name, options.stack)]
        if options.check:
            return _check(steps)
        if options.only:
            count = perform(steps)
        else:
            with BackgroundBuild(steps) as compiling:
                perform(compiling.others())
                compiling.finish()
            count = len(compiling.undone)
    except ToolError as exc:
        print(f"setup: {exc}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("setup: interrupted; run it again to continue", file=sys.stderr)
        return 130
    if not options.quiet or (count and not options.only):
        done = f"{count} step{'s' * (count != 1)} done" if count else "everything is installed"
        print_step(f"setup: {done} ({duration(time.monotonic() - begun)})")
    return 0


def chosen(only: str | None, stack: str) -> list[Step]:
    """Return the steps for a stack, in order. Only a sandbox stack needs Docker.

    The browser is for tests, which request it by name.
    """
    steps = {
        "venv": python_packages.step(),
        "ssh": programs_step("ssh", "SSH client", 10, ["ssh"]),
        "engine": engine_install.step(),
        "plugins": plugin_install.step(),
        "docker": docker_engine.step(),
        "browser": programs_step("browser", "Chromium for the tests", 40, ["chromium", "chromedriver"]),
    }
    if IS_OWN_PROGRAM:  # its packages, Pulumi and plugins are the user's
        steps = {name: steps[name] for name in ("ssh", "docker")}
    if only is not None:
        return [steps[only]] if only in steps else []
    left_out = {"browser"} if is_local(stack) else {"browser", "docker"}
    return [step for name, step in steps.items() if name not in left_out]


def _check(steps: list[Step]) -> int:
    undone = [step for step in steps if not step.is_done()]
    for step in steps:
        state = f"to do, usually {duration(step.usual_seconds)}" if step in undone else "there"
        print_step(f"{step.name:8} {state:28} {step.what}")
        if step.name == "plugins" and plugin_install.are_substitutes():
            print_step(f"{'':8} {plugin_install.SUBSTITUTES}")
    return 1 if undone else 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="tools/setup", description=__doc__.split("\n\n")[0])
    names = ["ssh", "venv", "engine", "plugins", "docker", "browser"]
    parser.add_argument("--only", action="append", choices=names, help="run only this step; can be repeated")
    parser.add_argument("--stack", default=DEV_STACK, help="the stack to set up for (default: %(default)s)")
    parser.add_argument("--check", action="store_true", help="list what is missing, and change nothing")
    parser.add_argument("--quiet", action="store_true", help="print nothing when there is nothing to do")
    return parser


if __name__ == "__main__":
    sys.exit(main())
