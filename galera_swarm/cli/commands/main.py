"""Runs one `galera-swarm` command in the project's environment, and turns errors into exit codes."""

import atexit
import gc
import os
import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext

from click import UsageError

from galera_swarm.cli.commands.command import Command, Namespace
from galera_swarm.cli.commands.tree import TREE, parse
from galera_swarm.launcher.parsing import COMPLETE
from galera_swarm.streams import is_write_failure, run_with_streams
from galera_swarm.workstation.bootstrap import UPDATING
from galera_swarm.workstation.errors import PartlyDoneError, explained
from galera_swarm.workstation.proxies import proxy_variables
from galera_swarm.workstation.terminal.layout import print_error

FAILED, PARTLY_DONE, INTERRUPTED = 1, 5, 130
#: The hidden command with which the Makefile has its command line checked.
CHECK_MAKE = "check-make"
#: The commands that run under the stack's lock. `up`, `refresh`, `down` and `patch` take it themselves.
LOCKING = frozenset(
    {"restore", "cutover", "recopy", "rotate-key", "rotate-authority", "etcd-restore", "etcd-defrag"}
    | {"promote", "discard", "force-bootstrap", "resync", "acknowledge", "drill", "rejoin"}
)


def main(words: Sequence[str], *, enter: bool = True) -> int:
    """Run a command line; returns the exit status. Without `enter` it runs in the caller's environment."""
    return run_with_streams("galera-swarm", lambda: _run(words, enter=enter))


def _run(words: Sequence[str], *, enter: bool) -> int:
    if os.environ.get(COMPLETE):
        TREE.complete(os.environ[COMPLETE])
        return 0
    if not words or words[0] in ("-h", "--help", "help"):
        print(TREE.overview())
        return 0
    gc.set_threshold(50_000)  # imports create many objects and little garbage
    atexit.register(gc.freeze)  # skips the collection at exit, 0.2 s after `status`
    os.environ.update(proxy_variables(os.environ))
    who = "galera-swarm"
    try:
        if words[0] == CHECK_MAKE:
            from galera_swarm.cli.commands.make import check

            check(words[1], *(names.split() for names in words[2:]))
            return 0
        command, options = parse(words)
        who = f"galera-swarm {command.name}"
        if enter and command.name != "setup":
            _enter(command, options.stack)
        if not command.uses_ssh:
            return command.run(options) or 0
        from galera_swarm.cli.operations.deploy.ssh_agent import unlocked_keys

        with unlocked_keys(options.stack), _lock(command, options):
            return command.run(options) or 0
    except KeyboardInterrupt:
        print_error(f"\n{who}: interrupted; run it again to continue")
        return INTERRUPTED
    except Exception as exc:  # no command ends in a traceback
        if is_write_failure(exc):
            raise
        print_error(f"{who}: {exc if isinstance(exc, UsageError) else explained(exc)}")
        for note in getattr(exc, "__notes__", ()):
            print(note, file=sys.stderr)
        return PARTLY_DONE if isinstance(exc, PartlyDoneError) else FAILED


def _enter(command: Command, stack: str) -> None:
    """Continue in the project's Python, and in the stack's environment if the command needs it."""
    from galera_swarm.workstation.install.python_packages import install_and_enter

    install_and_enter(update=command.name in UPDATING)
    if command.in_project:
        from galera_swarm.cli.operations.deploy.engine_run import EngineStack

        os.environ.update(EngineStack.open(stack).environment)


def _lock(command: Command, options: Namespace) -> AbstractContextManager[object]:
    overwrites_nothing = command.name == "restore" and options.into is not None
    if command.name not in LOCKING or overwrites_nothing:
        return nullcontext()
    from galera_swarm.cli.operations.deploy.engine_run import EngineStack
    from galera_swarm.cli.operations.lifecycle.exclusive import locked

    return locked(EngineStack.open(options.stack), command.name)
