"""The entry point of the installed `galera-swarm` command.

It creates and updates projects itself. Every other command is passed to the command tree (`tools/cli`) of the
version that the project has. A thin project pins that version as a wheel, and a copied project contains its
files.
"""

from __future__ import annotations

import argparse
import io
import os
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from difflib import get_close_matches
from pathlib import Path

from galera_swarm.launcher import carried, completion, own_program, pin, projects
from galera_swarm.launcher.errors import CommandError

#: The commands that the installed version runs itself.
OWN = {
    "new": "Create a project in a new directory",
    "update": "Update this project to the installed version; your changes are kept",
    "convert": "Turn a copied project into a thin one; its version and its stacks do not change",
    "run": "Run a program, such as pulumi, in the project's environment",
    "completion": "Print a completion script for your shell",
}
_MORE = {
    "new": "The project holds your files and pins the installed version of galera-swarm.",
    "convert": "The program's files are packed into the wheel that the project pins, and then removed.\n"
    "If you have changed the program itself, nothing is converted and your changes are listed.",
    "update": "Where you and the new version have changed the same file, yours stays, and the new one is"
    " saved separately for you to merge.",
    "run": "It runs in the project's directory. Name the stack:\n"
    "  galera-swarm run pulumi stack output --stack dev",
    "completion": "To enable completion in new shells, run this once:\n  "
    + "\n  ".join(completion.INSTALL.values()),
}


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command; returns the exit status."""
    words = list(sys.argv[1:] if arguments is None else arguments)
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.errors == "strict":
        sys.stdout.reconfigure(errors="backslashreplace")
    try:
        status = _run(words)
        print(end="", flush=True)
    except CommandError as error:
        print(f"galera-swarm: {error}", file=sys.stderr)
    except OSError as error:
        _discard_unwritten()
        if isinstance(error, BrokenPipeError):  # as with `| head`
            return 128 + signal.SIGPIPE
        print(f"galera-swarm: {error.filename or 'this machine'}: {error.strerror}", file=sys.stderr)
    except KeyboardInterrupt:
        print("galera-swarm: interrupted", file=sys.stderr)
        return 130
    except Exception as error:  # noqa: BLE001 - no command ends in a traceback
        print(f"galera-swarm: unexpected {type(error).__name__}: {error}", file=sys.stderr)
    else:
        return status
    return 1


def _discard_unwritten() -> None:
    """Discard output that cannot be written.

    At its exit, Python would try a failed write again, and report it with a status of its own.
    """
    try:
        print(end="", flush=True)
    except OSError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def version() -> str:
    """Return the installed version; in a checkout, which is not installed, that of its pyproject.toml."""
    from importlib import metadata  # slow to load

    try:
        return metadata.version("galera-swarm")
    except metadata.PackageNotFoundError:
        lines = (carried.source() / "pyproject.toml").read_text().splitlines()
        return next(line.split('"')[1] for line in lines if line.startswith("version = "))


def _run(words: list[str]) -> int:
    if words[:1] == [completion.ASK]:
        print("\n".join(completion.candidates(words[1:], OWN)))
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
        _own(_parse(words))
    else:
        _pass_on(words[0], words[1:], started_in)
    return 0


def _parse(words: list[str]) -> argparse.Namespace:
    parser = _parser()
    options, unknown = parser.parse_known_args(words)
    if unknown:
        word = unknown[0].partition("=")[0]
        nearest = get_close_matches(word.lower(), vars(options).keys() - {"command", "directory", "shell"})
        hint = f" (did you mean --{nearest[0].replace('_', '-')}?)" if nearest else ""
        parser.error(f"{words[0]} does not take {word}{hint}; nothing was changed")
    if words[0] == "new" and ("" in words or options.name == ""):
        parser.error("an argument of new is empty; nothing was changed")
    return options


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="galera-swarm")
    parsers = parser.add_subparsers(dest="command")
    new, update, convert, run, shell = (
        parsers.add_parser(
            name,
            description=f"{words}.",
            epilog=_MORE[name],
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
        for name, words in OWN.items()
    )
    new.add_argument("directory", metavar="DIR", type=Path, help="one that does not exist yet, or is empty")
    new.add_argument("--name", help="the Pulumi project's name (default: the directory's name)")
    new.add_argument("--copy", action="store_true", help="copy the whole program, so that you can change it")
    convert.add_argument("--dry-run", action="store_true", help="show what would happen, and change nothing")
    update.add_argument("--dry-run", action="store_true", help="show what would happen, and change nothing")
    update.add_argument(
        "--back", action="store_true", help="allow a downgrade to a version older than the project's"
    )
    run.add_argument("words", metavar="COMMAND", nargs=argparse.REMAINDER, help="with its arguments")
    shell.add_argument("shell", choices=list(completion.SCRIPTS))
    return parser


def _own(options: argparse.Namespace) -> None:
    if options.command == "new":
        projects.new(options.directory, options.name, version(), copy=options.copy)
    elif options.command == "update":
        project = projects.find(Path.cwd())
        projects.update(project, version(), dry_run=options.dry_run, back=options.back)
    elif options.command == "convert":
        projects.convert(projects.find(Path.cwd()), dry_run=options.dry_run)
    elif options.command == "run":
        project = projects.find(Path.cwd())
        words = options.words[1:] if options.words[:1] == ["--"] else options.words
        _exec([str(project / "tools" / "run"), *words], project, {})
    else:
        print(completion.SCRIPTS[options.shell], end="")


def _pass_on(name: str, rest: list[str], started_in: str) -> None:
    """Replace this process with the project's command `name`."""
    wants_help = "-h" in rest[:2] or "--help" in rest[:2] or rest[-1:] == ["--help"]
    source = _described() if wants_help else pin.source(projects.find(Path.cwd()))
    project = _project() or source
    projects.refuse_if_interrupted(project)
    _exec([*projects.command_tree(source), name, *rest], project, {"GALERA_SWARM_STARTED_IN": started_in})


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
    parts = [
        "usage: galera-swarm [-C DIR] COMMAND [OPTION ...]",
        "\n".join(["Projects:", *(f"  {name:18} {words}" for name, words in OWN.items())]),
        subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout.rstrip(),
        "COMMAND --help shows its options. --stack NAME selects a stack (default: dev). Also: --version",
    ]
    return "\n\n".join(parts)
