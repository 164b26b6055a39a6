"""Turns the definition of a table into one for InnoDB, the only engine whose rows Galera replicates."""

from collections.abc import Iterator

from galera_swarm.services.agent_common.tokens import Token, tokens

#: The engines, in lower case, that keep a table's rows on its own server, so that InnoDB can replace them.
LOCAL_ENGINES = ("myisam", "aria", "memory", "heap", "csv", "archive")


def with_innodb(create: bytes) -> bytes:
    """Return a CREATE TABLE statement with InnoDB in place of a local engine, also in its partitions.

    The row formats that InnoDB lacks become its default. Columns, texts, comments and a query stay unchanged.
    """
    changes = list[tuple[int, int, bytes]]()
    # Latin-1 has a character for each byte, so the offsets are those of `create` in any character set.
    for option, token in _options(create.decode("latin-1")):
        quote = int(token.kind in ("string", "quoted"))
        start, end = token.start + quote, token.end - quote
        if option == "ENGINE" and create[start:end].lower().decode("latin-1") in LOCAL_ENGINES:
            changes.append((start, end, b"InnoDB"))
        elif option == "ROW_FORMAT" and token.is_one_of("FIXED", "PAGE"):
            changes.append((start, end, b"DYNAMIC"))
    if all(text != b"InnoDB" for *_, text in changes):
        return create
    for start, end, text in reversed(changes):
        create = create[:start] + text + create[end:]
    return create


def _options(create: str) -> Iterator[tuple[str, Token]]:
    """Yield the table's ENGINE and ROW_FORMAT, and its partitions' ENGINE, each with its value."""
    option, depth, is_partitioned = "", 0, False
    for token in tokens(create):
        if option and not token.is_one_of("="):
            yield option, token
            option = ""
        if token.is_name and create.endswith(".", 0, token.start):  # a qualified name may be any word
            continue
        if token.is_one_of("SELECT"):
            return
        depth += token.is_one_of("(") - token.is_one_of(")")
        is_partitioned |= token.is_one_of("PARTITION")
        if token.is_one_of("ENGINE", "ROW_FORMAT") and not depth:
            option = token.value.upper()
        elif token.is_one_of("ENGINE") and is_partitioned:
            option = "ENGINE"
