"""The entry point of the installed `galera-swarm` command.

It creates and updates projects itself. Every other command is passed to the command tree (`tools/cli`) of the
version that the project has. A thin project pins that version as a wheel, and a copied project contains its
files.
"""

import inspect
import os
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import click

from galera_swarm.launcher import carried, own_program, pin, projects
from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.parsing import COMPLETE, PROGRAM, Argument, Option, Strict, Tree, switch
from galera_swarm.streams import is_write_failure, run_with_streams

_FOOT = """\
COMMAND --help shows its options. --stack NAME selects a stack (default: dev).
`new DIR` creates a project. Also: --version"""
#: The commands that the installed version runs itself.
OWN: dict[str, Strict] = {}
_ANY = click.Path(readable=False)  # completes file names
_DRY_RUN = switch("--dry-run", "show what would happen, and change nothing")


def _command(name: str, *options: Option | Argument) -> Callable[[Callable[..., None]], None]:
    """Declare a command, whose help is its function's docstring."""

    def declare(run: Callable[..., None]) -> None:
        summary, _, details = inspect.cleandoc(run.__doc__ or "").partition(".\n\n")
        OWN[name] = Strict(name, summary, details, options, run)

    return declare


@_command(
    "new",
    Argument("directory", "one that does not exist yet, or is empty", metavar="DIR", type=_ANY),
    Option("--name", help="the Pulumi project's name (default: the directory's name)"),
    switch("--copy", "copy the whole program, so that you can change it"),
)
def _new(directory: str, name: str | None, copy: bool) -> None:
    """Create a project in a new directory.

    The project holds your files and pins the installed version of galera-swarm.
    """
    OWN["new"].check_values("DIR", [directory])
    projects.new(Path(directory), name, version(), copy=copy)


@_command("update", _DRY_RUN, switch("--back", "allow a downgrade to an older version"))
def _update(dry_run: bool, back: bool) -> None:
    """Update this project to the installed version; your changes are kept.

    Where you and the new version have changed the same file, yours stays, and the new one is saved separately
    for you to merge.
    """
    projects.update(projects.find(Path.cwd()), version(), dry_run=dry_run, back=back)


@_command("convert", _DRY_RUN)
def _convert(dry_run: bool) -> None:
    """Turn a copied project into a thin one; its version and its stacks do not change.

    The program's files are packed into the wheel that the project pins, and then removed. If you have changed
    the program itself, nothing is converted and your changes are listed.
    """
    projects.convert(projects.find(Path.cwd()), dry_run=dry_run)


@_command("run", Argument("words", "with its arguments", metavar="COMMAND", nargs=-1, type=_ANY))
def _run_program(words: list[str]) -> None:
    """Run a program, such as pulumi, in the project's environment.

    It runs in the project's directory. Name the stack:
      galera-swarm run pulumi stack output --stack dev
    """
    project = projects.find(Path.cwd())
    _exec([str(project / "tools" / "run"), *words], project, {})


@_command("completion", Argument("shell", "bash: 4.4 or newer", type=click.Choice(["bash", "zsh", "fish"])))
def _completion(shell: str) -> None:
    """Print a completion script for your shell.

    To enable completion in new shells, run one of these once:
      echo 'eval "$(galera-swarm completion bash)"' >> ~/.bashrc
      echo 'eval "$(galera-swarm completion zsh)"' >> ~/.zshrc
      galera-swarm completion fish > ~/.config/fish/completions/galera-swarm.fish
    """
    _TREE.complete(f"{shell}_source")


_TREE = Tree({"Projects": list(OWN.values())})


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command; returns the exit status."""
    words = list(sys.argv[1:] if arguments is None else arguments)
    return run_with_streams(PROGRAM, lambda: _reporting(words))


def _reporting(words: list[str]) -> int:
    try:
        return _run(words)
    except click.UsageError as error:
        status, message = 2, error.format_message()
    except CommandError as error:
        status, message = 1, str(error)
    except KeyboardInterrupt:
        status, message = 130, "interrupted"
    except OSError as error:
        if is_write_failure(error):
            raise
        status, message = 1, f"{error.filename or 'this machine'}: {error.strerror}"
    except Exception as error:  # noqa: BLE001 - no command ends in a traceback
        status, message = 1, f"unexpected {type(error).__name__}: {error}"
    print(f"galera-swarm: {message}", file=sys.stderr)
    return status


def version() -> str:
    """Return the installed version; in a checkout, which is not installed, that of its pyproject.toml."""
    from importlib import metadata  # slow to load

    try:
        return metadata.version("galera-swarm")
    except metadata.PackageNotFoundError:
        lines = (carried.source() / "pyproject.toml").read_text().splitlines()
        return next(line.split('"')[1] for line in lines if line.startswith("version = "))


def _run(words: list[str]) -> int:
    if os.environ.get(COMPLETE):
        _TREE.complete(os.environ[COMPLETE])  # it follows -C; then the project's version adds its own
        if project := _project():
            _exec(projects.command_tree(pin.source(project)), project, _lent())
        return 0
    os.environ.pop(own_program.VARIABLE, None)  # left by a `run` in another directory
    started_in = os.getcwd()
    if words[:1] == ["-C"] and len(words) > 1:
        os.chdir(words[1])
        words = words[2:]
    if not words or words[0] in ("-h", "--help", "help"):
        print(_overview())
        return 0 if words else 2
    if words[0] in ("-V", "--version"):
        print(f"galera-swarm {version()}")
    elif words[0] not in ("new", "completion") and (program := own_program.find(Path.cwd())):
        own_program.start(program, words, started_in)
    elif words[0] in OWN:
        OWN[words[0]].run(**OWN[words[0]].read(words[1:]))
    else:
        _pass_on(words[0], words[1:], started_in)
    return 0


def _lent() -> dict[str, str]:
    """Return the variable with which a project without `.venv` finds our click and rich."""
    return {"_GALERA_SWARM_LIBRARIES": str(Path(click.__file__).parents[1])}


def _pass_on(name: str, rest: list[str], started_in: str) -> None:
    """Replace this process with the project's command `name`."""
    wants_help = "-h" in rest[:2] or "--help" in rest[:2] or rest[-1:] == ["--help"]
    source = _described() if wants_help else pin.source(projects.find(Path.cwd()))
    project = _project() or source
    projects.refuse_if_interrupted(project)
    variables = {"GALERA_SWARM_STARTED_IN": started_in, **(_lent() if wants_help else {})}
    _exec([*projects.command_tree(source), name, *rest], project, variables)


def _exec(command: list[str], directory: Path, variables: Mapping[str, str]) -> None:
    """Replace this process by a command."""
    # This virtual environment's base Python may be the only recent one, and may not be on PATH.
    python = os.path.dirname(projects.base_python())
    path = os.pathsep.join([os.environ.get("PATH", os.defpath), python])
    os.chdir(directory)
    sys.stdout.flush()
    os.execvpe(command[0], command, {**os.environ, **variables, "PATH": path})  # noqa: S606


def _project() -> Path | None:
    try:
        return projects.find(Path.cwd())
    except CommandError:
        return None


def _described() -> Path:
    """Return the program whose commands are described. Outside a project, that of a new project."""
    project = _project()
    return pin.source(project) if project else carried.source()


def _overview() -> str:
    command = [*projects.command_tree(_described()), "--help"]
    theirs = subprocess.run(command, stdout=subprocess.PIPE, env=os.environ | _lent(), text=True, check=False)
    usage = "usage: galera-swarm [-C DIR] COMMAND [OPTION ...]"
    return "\n\n".join([usage, _TREE.overview(), theirs.stdout.rstrip(), _FOOT])
