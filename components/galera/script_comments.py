"""Removes comments from the scripts that members run, so that editing a comment restarts no member.

The tests compare what bash and Python parse before and after, for every script that is shipped.
"""

import ast
import functools
import io
import re
import tokenize
from collections.abc import Iterator


@functools.cache
def without_comments(name: str, text: str) -> str:
    """Return Python, SQL or bash without comments. The latter two have them only on lines of their own."""
    if name.endswith(".py"):
        return _python(text)
    return re.sub(r"(?m)^ *--( .*)?\n" if name.endswith(".sql") else r"(?m)^ *(#(?!!).*)?\n", "", text)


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
