"""Parses the cron schedules of section `backup` into lists of numbers, which the backup agents get."""

import re
from collections.abc import Sequence

_DAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
#: Name, lowest and highest value of each field, and the words that stand for its values.
_FIELDS: Sequence[tuple[str, int, int, Sequence[str]]] = (
    ("minute", 0, 59, ()),
    ("hour", 0, 23, ()),
    ("day of the month", 1, 31, ()),
    ("month", 1, 12, _MONTHS),
    ("day of the week", 0, 7, _DAYS),
)
_SHORT = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
}
_PART = re.compile(r"(?P<first>\*|\w+)(?:-(?P<last>\w+))?(?:/(?P<step>\d+))?")
#: A `*` in one of these fields leaves the choice of days to the other, so it is not expanded.
_DAY, _WEEKDAY = 2, 4


class CronError(ValueError):
    """An invalid schedule. The message is worded to follow the name of the key."""


def expanded(text: str) -> str:
    """Expand a schedule into five lists of numbers, such as `0,30 4 * 1,2,3 *`. A day field of `*` stays.

    Raises CronError.
    """
    fields = _SHORT.get(text.strip().lower(), text).split()
    if len(fields) != len(_FIELDS):
        message = "must have five fields: minute, hour, day of the month, month, day of the week"
        raise CronError(message)
    return " ".join(_values(index, field) for index, field in enumerate(fields))


def _values(index: int, field: str) -> str:
    name, lowest, highest, words = _FIELDS[index]
    if index in (_DAY, _WEEKDAY) and field == "*":
        return "*"
    found: set[int] = set()
    for part in field.split(","):
        match = _PART.fullmatch(part)
        if match is None:
            raise CronError(_invalid(name, part))
        first, last, step = match["first"], match["last"], int(match["step"] or 1)
        if first == "*":
            begin, end = lowest, highest
        else:
            begin = _number(first, words, lowest)
            end = _number(last, words, lowest) if last else highest if match["step"] else begin
        if not lowest <= begin <= end <= highest or step < 1 or (first == "*" and last):
            raise CronError(_invalid(name, part))
        found |= set(range(begin, end + 1, step))
    if index == _WEEKDAY:
        found = {day % 7 for day in found}
    return ",".join(map(str, sorted(found)))


def _number(text: str, words: Sequence[str], lowest: int) -> int:
    """Parse a number or a name; -1 if it is neither."""
    if text.lower() in words:
        return words.index(text.lower()) + lowest
    return int(text) if text.isascii() and text.isdigit() else -1


def _invalid(name: str, part: str) -> str:
    return f"has {part!r} for the {name}, which cron does not know"
