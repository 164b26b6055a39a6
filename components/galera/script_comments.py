"""Removes comments from the scripts that members run, so that editing a comment restarts no member.

Only the script's own comments go. Quoted text and here-documents are data and stay byte for byte, including
any SQL comments in them. The tests compare what bash and Python parse before and after, for every script
that is shipped.
"""

import ast
import functools
import io
import re
import tokenize
from collections.abc import Iterator


class ScriptError(ValueError):
    """A script whose comments cannot be distinguished from its code with certainty."""


@functools.cache
def without_comments(name: str, text: str) -> str:
    """Return the script without comments and blank lines.

    The shebang stays; other languages are left as they are.

    Raises:
        ScriptError: the script uses syntax that could be misread.
    """
    shebang = text[: text.find("\n") + 1] if text.startswith("#!") else ""
    body = text.removeprefix(shebang)
    try:
        if name.endswith(".py"):
            return _python(text)
        if name.endswith(".sql"):
            return re.sub(r"(?m)^ *--( .*)?\n", "", text)
        if re.search(r"\b(ba)?sh\b", shebang) or (not shebang and name.endswith(".sh")):
            return shebang + _Bash(body).stripped()
    except ScriptError as exc:
        message = f"cannot remove the comments of {name}: {exc}"
        raise ScriptError(message) from None
    return text


@functools.cache
def without_docstrings(source: str) -> str:
    """Return formatted Python source with its docstrings emptied. Line numbers stay, for tracebacks."""
    lines = source.split("\n")
    for node in _statements(ast.parse(source)):
        if isinstance(
            node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef
        ) and ast.get_docstring(node):
            first, last = node.body[0].lineno, node.body[0].end_lineno or 0
            lines[first - 1 : last] = [" " * node.body[0].col_offset + '""', *[""] * (last - first)]
    return "\n".join(lines)


_INDENT = re.compile(r"\A(    )+")


def _statements(node: ast.AST) -> Iterator[ast.AST]:
    """Like `ast.walk`, but without expressions, which are most of the nodes and hold no docstring."""
    yield node
    for block in ("body", "orelse", "finalbody", "handlers", "cases"):
        for child in getattr(node, block, ()):
            yield from _statements(child)


def _python(text: str) -> str:
    """Also indent with tabs, since a Docker config holds at most 500 KiB."""
    source = without_docstrings(text)
    lines = source.split("\n")
    blank, indented, last_row = set(), set(), 0
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        row, column = token.start
        if token.type == tokenize.COMMENT:
            lines[row - 1] = lines[row - 1][:column].rstrip()
        elif token.type == tokenize.NL and not lines[row - 1].strip():
            blank.add(row)
        if row > last_row:  # Otherwise the line may begin within a string.
            indented.add(row)
        last_row = max(last_row, token.end[0])
    for row in indented & {*range(len(lines) + 1)}:
        lines[row - 1] = _INDENT.sub(lambda spaces: "\t" * (len(spaces[0]) // 4), lines[row - 1])
    return "\n".join(line for row, line in enumerate(lines, 1) if row not in blank) or "\n"


#: The contexts that bash can be in. In the first three it reads commands, and only there comments exist.
_TOP, _PARENS, _CASE, _ARITHMETIC, _QUOTES, _BRACES = "script", "(", "case", "((", '"', "${"
_COMMANDS = (_TOP, _PARENS, _CASE)
#: Text that is copied as a whole: an escaped character, $$ or $#, or a command in backticks.
_ESCAPED = re.compile(r"\\.|\$[$#]|`(?:\\.|[^`\\])*`", re.S)
_SINGLE_QUOTED = re.compile(r"\$'(?:\\.|[^'\\])*'|'[^']*'", re.S)
_HERE_DOCUMENT = re.compile(r"""<<(-?)[ \t]*((?:'[^'\n]*'|"[^"\n]*"|\\.|[^\s;&|()<>'"\\])+)""")
_KEYWORD = re.compile(r"(case|esac)(?=[\s;&|)<>]|\Z)")
_BEFORE_COMMAND = re.compile(r"(?:\A|[\n;&|(){!]|\b(?:if|then|else|elif|while|until|do))[ \t]*\Z")
_END_OF_LINE = re.compile(r"[ \t]*(?:(?<![^ \t\n])#[^\n]*)?(?:\n|\Z)")
#: A run of characters that cannot change the context, or else `<<<` or any single character.
_PLAIN = re.compile(r"""(?:[-\w=/.,:\[\]]+|[ \t]+(?=[-\w"$\[])(?!case|esac))+|<<<|.""", re.S)
_OPENS = (("$((", (_ARITHMETIC, _ARITHMETIC)), ("$(", (_PARENS,)), ("${", (_BRACES,)))


class _Bash:
    """One pass over a script that tracks quotes, substitutions and here-documents.

    `_at` is the read position, and `_contexts` the stack of open constructs; `((` pushes one entry for each
    bracket. `_documents` match the end lines of pending here-documents. `_escape_end` is the position after
    an escaped space, where a # starts no comment.
    """

    def __init__(self, text: str) -> None:
        self._text, self._at = text, 0
        self._contexts = [_TOP]
        self._lines: list[str] = []
        self._line = ""
        self._documents: list[re.Pattern[str]] = []
        self._escape_end = -1

    def stripped(self) -> str:
        while self._at < len(self._text):
            if not (self._contexts[-1] in _COMMANDS and self._command_syntax()):
                self._word_syntax()
        if len(self._contexts) > 1 or self._documents:
            message = f"{'a here-document' if self._documents else self._contexts[-1]} is not closed"
            raise ScriptError(message)
        return "".join(self._lines) + self._line

    def _keep(self, length: int) -> None:
        self._line += self._text[self._at : self._at + length]
        self._at += length

    def _command_syntax(self) -> bool:
        """Handle syntax that has a meaning only between commands.

        Return False if there is none at this position.
        """
        text, at = self._text, self._at
        if text[at] == "#" and (at == self._escape_end or text[at - 1 : at] in tuple(";&|()<>")):
            message = f"put a space before this comment, or quote the #: {self._line.strip()}#"
            raise ScriptError(message)
        if found := _END_OF_LINE.match(text, at):
            self._at = found.end()
            self._end_line()
        elif found := _HERE_DOCUMENT.match(text, at):
            end = re.escape(re.sub(r"""['"\\]""", "", found[2]))
            self._documents.append(re.compile(("^\t*" if found[1] else "^") + end + r"(\n|\Z)", re.M))
            self._keep(len(found[0]))
        elif (found := _KEYWORD.match(text, at)) and _BEFORE_COMMAND.search(self._line):
            if found[1] == "case":
                self._contexts.append(_CASE)
            elif self._contexts[-1] == _CASE:
                self._contexts.pop()
            self._keep(len(found[0]))
        elif text.startswith("((", at):
            self._contexts += [_ARITHMETIC, _ARITHMETIC]
            self._keep(2)
        else:
            return False
        return True

    def _end_line(self) -> None:
        if self._line:
            self._lines.append(self._line + "\n")
        self._line = ""
        while self._documents and (end := self._documents[0].search(self._text, self._at)):
            self._lines.append(self._text[self._at : end.end()])
            self._at = end.end()
            del self._documents[0]

    def _word_syntax(self) -> None:
        text, at, context = self._text, self._at, self._contexts[-1]
        if found := _ESCAPED.match(text, at):
            self._escape_end = found.end() if found[0][-1].isspace() else -1
            return self._keep(len(found[0]))
        if context != _QUOTES and (found := _SINGLE_QUOTED.match(text, at)):
            return self._keep(len(found[0]))
        for opening, contexts in _OPENS:
            if text.startswith(opening, at):
                self._contexts += contexts
                return self._keep(len(opening))
        self._bracket(text[at], context)
        found = _PLAIN.match(text, at)
        return self._keep(len(found[0]) if found else 1)

    def _bracket(self, character: str, context: str) -> None:
        if (character, context) in (('"', _QUOTES), ("}", _BRACES), (")", _PARENS), (")", _ARITHMETIC)):
            self._contexts.pop()
        elif character == '"':
            self._contexts.append(_QUOTES)
        elif character == "(" and context not in (_QUOTES, _BRACES):
            self._contexts.append(_ARITHMETIC if context == _ARITHMETIC else _PARENS)
        elif character == "`" or (character == "'" and context != _QUOTES):
            message = f"{character} is not closed"
            raise ScriptError(message)
