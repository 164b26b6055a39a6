"""Turns the definition of a table into one for InnoDB, the only engine whose rows Galera replicates."""

import re

#: The engines, in lower case, that keep a table's rows on its own server, so that InnoDB can replace them.
LOCAL_ENGINES = ("myisam", "aria", "memory", "heap", "csv", "archive")

_TOKEN = re.compile(
    rb"""(?isx) (?<![.@]) \b ENGINE \s* =? \s* (?P<quote>['"`]?) (?P<engine>%s) \b (?P=quote)
    | \b ROW_FORMAT \s* =? \s* (?P<format>FIXED|PAGE) \b
    | '(?:[^'\\]|\\.)*+' | "(?:[^"\\]|\\.)*+" | `[^`]*+` | /\*(?!M?!).*?\*/ | (?:--\s|\#)[^\n]*
    | [\w$\x80-\xff]+ | [()]"""
    % "|".join(LOCAL_ENGINES).encode()
)


def with_innodb(create: bytes) -> bytes:
    """Return a CREATE TABLE statement with InnoDB in place of a local engine, also in its partitions.

    The row formats that InnoDB lacks become its default. Columns, texts, comments and a query stay unchanged.
    """
    changes, depth, is_partitioned = list[tuple[tuple[int, int], bytes]](), 0, False
    for token in _TOKEN.finditer(create):
        word = token[0].lower()
        if word == b"select":
            break
        depth += (word == b"(") - (word == b")")
        is_partitioned |= word == b"partition"
        if token["engine"] and (not depth or is_partitioned):
            changes.append((token.span("engine"), b"InnoDB"))
        elif token["format"] and not depth:
            changes.append((token.span("format"), b"DYNAMIC"))
    if all(text != b"InnoDB" for _, text in changes):
        return create
    for (start, end), text in reversed(changes):
        create = create[:start] + text + create[end:]
    return create
