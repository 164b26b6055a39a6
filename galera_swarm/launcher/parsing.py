"""Our click classes, for the installed command and a project's commands alike.

They refuse every word that click would ignore or misread, and break no word of the help.
"""

import os
import re
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from difflib import get_close_matches
from itertools import groupby, pairwise
from typing import Any

import click

PROGRAM = "galera-swarm"
#: click's completion scripts call the program with this variable.
COMPLETE = "_GALERA_SWARM_COMPLETE"
#: What users mean by words whose spelling is far from the option's.
_SYNONYMS = {"DB": "DATABASE", "Y": "YES", "ENV": "STACK", "PULUMI_STACK": "STACK", "HOST": "SERVER"}
#: A negative number, a YAML list or a PEM text is a value. A zero byte in front keeps click from reading it.
_DASHED_VALUE = re.compile(r"-[\d.]+$|-(?![A-Za-z]|-[\w-]+=)\S*\s")
_UNBROKEN = "\N{NON-BREAKING HYPHEN}"


class Option(click.Option):
    """An option. `variable` is the make variable that sets it; a `repeatable` one gives a list."""

    def __init__(
        self, *names: str, variable: str = "", repeatable: bool = False, default: Any = None, **settings: Any
    ) -> None:
        self.variable, self.repeatable, self.fallback = variable, repeatable, default
        self.takes_value = not settings.get("is_flag")
        # Without `multiple`, click would drop all values but the last.
        super().__init__(names, multiple=self.takes_value, **settings)

    def process_value(self, ctx: click.Context, value: Any) -> Any:
        """Check the values as they were typed, and convert them."""
        if not self.takes_value:
            return super().process_value(ctx, value)
        typed = [text.lstrip("\0") for text in value] if isinstance(value, list) else []
        if isinstance(ctx.command, Strict):
            ctx.command.check_values(self.opts[-1], typed, repeatable=self.repeatable)
        values = list(super().process_value(ctx, typed))
        return self.fallback if not values else values if self.repeatable else values[-1]


def switch(name: str, help: str, variable: str = "") -> Option:  # noqa: A002 - click's own word
    """Return an option without a value."""
    return Option(name, is_flag=True, help=help, variable=variable)


class Argument(click.Argument):
    """A positional argument. One named COMMAND takes the rest of the line, options included."""

    def __init__(self, name: str, meaning: str, **settings: Any) -> None:
        super().__init__([name], **{"metavar": name.upper(), **settings})
        self.help = meaning

    def process_value(self, ctx: click.Context, value: Any) -> Any:
        """Return the word or words as they were typed."""
        if self.nargs == -1:
            words = value if isinstance(value, (list, tuple)) else ()
            return list(super().process_value(ctx, tuple(word.lstrip("\0") for word in words)))
        return super().process_value(ctx, value.lstrip("\0") if isinstance(value, str) else value)


class Formatter(click.HelpFormatter):
    """Wraps only at spaces."""

    def write_text(self, text: str) -> None:
        """Write paragraphs. Indented lines are examples, and stay as they are."""
        for is_example, lines in groupby(text.splitlines(), lambda line: line[:2] in ("  ", "")):
            if is_example:
                self.write("".join(f"{line}\n" for line in lines))
            else:
                super().write_text(" ".join(lines).replace("-", _UNBROKEN))

    def write_list(self, title: str, rows: Iterable[tuple[str, str]], width: int = 0) -> None:
        """Write a section of terms, each at least this wide, with their meanings."""
        with self.section(title):
            self.write_dl([(term.ljust(width), text.replace("-", _UNBROKEN)) for term, text in rows])

    def getvalue(self) -> str:
        """Return all that was written."""
        return super().getvalue().replace(_UNBROKEN, "-").rstrip()


class Strict(click.Command):
    """A command. summary: one line for the list of commands. details: further text for its `--help`."""

    name: str
    #: Whether it changes anything, and so refuses empty and repeated values.
    changes_anything = True

    def __init__(
        self,
        name: str,
        summary: str,
        details: str,
        options: Sequence[Option | Argument],
        run: Callable[..., Any],
    ) -> None:
        self.summary, self.details, self.options, self.run = summary, details, options, run
        self.flags = {flag: each for each in options if isinstance(each, Option) for flag in each.opts}
        self.passes_on = any(each.metavar == "COMMAND" for each in options)
        self.allow_extra_args, self.allow_interspersed_args = True, not self.passes_on
        super().__init__(name, params=[*options, _HELP], short_help=summary, add_help_option=False)

    def read(self, words: Sequence[str]) -> dict[str, Any]:
        """Return the values, in declared order. Raises click.UsageError, and SystemExit after `--help`."""
        words = ["\0" * bool(_DASHED_VALUE.match(word)) + word for word in words]
        for flag, value in pairwise(words):
            if flag == "--" or (self.passes_on and flag[:1] != "-"):
                break
            if flag in self.flags and self.flags[flag].takes_value and re.match("-.", value):
                message = f"{flag} needs a value; nothing was changed"  # as in `--to $UNSET --yes`
                raise click.UsageError(message)
        try:
            context = self.make_context(self.name, words)
        except click.NoSuchOption as error:
            raise self.unknown(error.option_name) from error
        if context.args:
            raise self.unknown(context.args[0].lstrip("\0"))
        return dict.fromkeys(str(each.name) for each in self.options if each.expose_value) | context.params

    def unknown(self, word: str) -> Exception:
        """Return the error for a word that it does not take. It omits the value, which may be a secret."""
        return click.UsageError(self.refusal(word.partition("=")[0], [*self.flags]))

    def refusal(self, name: str, takes: Sequence[str], others: Sequence[str] = ("--help",)) -> str:
        """Return the message for an unknown name, with the nearest of those that it takes and the others."""
        hint = suggestion(name, [*takes, *others]) or f" (it takes {', '.join(takes or others)})"
        return f"{self.name} does not take {name or 'an empty argument'}{hint}; nothing was changed"

    def check_values(self, name: str, values: Sequence[str], *, repeatable: bool = False) -> None:
        """Refuse two values where one counts, and an empty one: usually a script's unset variable."""
        if self.changes_anything and not all(map(str.strip, values)):
            message = f"{name} is set but empty; nothing was changed: give it a value, or leave it out"
            raise click.UsageError(message)
        if self.changes_anything and not repeatable and len(set(values)) > 1:
            message = f"{name} is given twice, with different values; nothing was changed: give it once"
            raise click.UsageError(message)

    def get_help(self, ctx: click.Context) -> str:  # noqa: ARG002
        """Return the text of `--help`."""
        page = Formatter()
        arguments = [usage_of(each) for each in self.options if isinstance(each, Argument)]
        page.write_usage(f"{PROGRAM} {self.name}", " ".join(["[OPTION ...]", *arguments]), "usage: ")
        page.write_text(f"\n{self.summary}.\n\n{self.details}".rstrip())
        rows = [(_spelled(each, ", ".join(each.opts)), each.help or "") for each in self.options]
        page.write_list("Arguments", [*rows, ("-h, --help", "show this help")])
        return page.getvalue()


class Tree(click.Group):
    """Commands under headings. The installed command has one tree, and the project's version has the rest."""

    def __init__(self, sections: Mapping[str, Sequence[Strict]]) -> None:
        self.sections = sections
        before = [
            click.Option(["-C"], hidden=True, callback=lambda _ctx, _option, to: os.chdir(to or ".")),
            click.Option(["-s", "--stack"], hidden=True),
        ]
        commands = [command for section in sections.values() for command in section]
        super().__init__(PROGRAM, commands, params=before, add_help_option=False)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command:  # noqa: ARG002
        """Return a command to complete; for a name of the other tree, one that offers nothing."""
        return self.commands.get(cmd_name) or click.Command(cmd_name, add_help_option=False)

    def complete(self, instruction: str) -> None:
        """Print a shell's completion script, or answer it."""
        from click.shell_completion import shell_complete

        shell_complete(self, {}, PROGRAM, COMPLETE, instruction)

    def overview(self) -> str:
        """Return the list of commands for `--help`."""
        page = Formatter()
        for title, section in self.sections.items():
            page.write_list(title, [(command.name, command.summary) for command in section], width=17)
        return page.getvalue()


def usage_of(each: Option | Argument) -> str:
    """Return an option or argument as a usage line has it."""
    words = _spelled(each, each.opts[0])
    words += " ..." * (each.nargs == -1)
    return words if each.required else f"[{words}]"


def _spelled(each: Option | Argument, flag: str) -> str:
    choices = ",".join(getattr(each.type, "choices", ()))
    value = f"{{{choices}}}" if 0 < len(choices) < 40 else each.metavar or str(each.name).upper()
    return value if isinstance(each, Argument) else f"{flag} {value}" if each.takes_value else flag


def suggestion(word: str, candidates: Iterable[str]) -> str:
    """Return ` (did you mean …?)` with the candidate nearest to `word`, or nothing if none is near."""

    def plain(text: str) -> str:
        return text.lstrip("-").upper().replace("-", "_")

    by_spelling = {plain(candidate): candidate for candidate in candidates}
    intended = _SYNONYMS.get(plain(word), plain(word))
    nearest = get_close_matches(intended, by_spelling, n=1)
    nearest += [spelling for spelling in by_spelling if intended and spelling.startswith(intended)]
    return f" (did you mean {by_spelling[nearest[0]]}?)" if nearest else ""


def _show_help(ctx: click.Context, _option: click.Parameter, is_given: bool) -> None:
    if is_given and not ctx.resilient_parsing:
        print(ctx.get_help())
        sys.exit(0)


_HELP = click.Option(["-h", "--help"], is_flag=True, is_eager=True, expose_value=False, callback=_show_help)
