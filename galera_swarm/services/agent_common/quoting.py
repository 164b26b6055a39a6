"""Puts users' names and text into SQL, so that they stay text."""


def identifier(name: str) -> str:
    """Return a quoted name."""
    return "`" + name.replace("`", "``") + "`"


def literal(text: str) -> str:
    """Return a string literal in hex, which means the same in every sql_mode."""
    return f"_utf8mb4 X'{text.encode(errors='replace').hex()}'"
