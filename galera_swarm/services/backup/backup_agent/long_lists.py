"""Writes and reads JSON lists one item at a time, for the tables' checksums (tables.py).

These lists grow with the number of tables, and so stay in files rather than in the agent's memory.
"""

import json
from collections.abc import Iterable, Iterator
from itertools import takewhile
from pathlib import Path
from typing import Any

_HEAD = '{"format": 1\n'


def write_lists(path: Path, **lists: Iterable[object]) -> None:
    """Writes a JSON object with each item on a line of its own. Consumes the lists in the given order."""
    with path.open("w") as file:
        file.write(_HEAD)
        for key, items in lists.items():
            file.write(f',"{key}": [\n')
            file.writelines(
                f"{',' if index else ' '}{json.dumps(item)}\n" for index, item in enumerate(items)
            )
            file.write("]\n")
        file.write("}\n")


def read_list(path: Path, key: str) -> Iterator[Any]:
    """Yield one list's items. Earlier releases wrote the object on one line, and 0.2.0 wrote no JSON."""
    with path.open(errors="replace") as file:
        if (first := file.readline()) != _HEAD:
            yield from json.loads(first).get(key, ()) if first.startswith('{"format"') else ()
        elif f',"{key}": [\n' in file:  # reads up to that line
            yield from (json.loads(line[1:]) for line in takewhile("]\n".__ne__, file))
