"""Parses the points in time that users give to the backup commands, as in `restore --to`."""

import re
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from galera_swarm.cli.operations.errors import OperationError

_UNITS = {
    1: ("s", "sec", "secs", "second", "seconds"),
    60: ("m", "min", "mins", "minute", "minutes"),
    3600: ("h", "hr", "hrs", "hour", "hours"),
    86400: ("d", "day", "days"),
    604800: ("w", "week", "weeks"),
}
_SECONDS = {name: seconds for seconds, names in _UNITS.items() for name in names}
_AMOUNT = r"(\d{1,9}(?:\.\d+)?|an? ) ?([a-z]+)"
_AGO = re.compile(rf"(?:{_AMOUNT}(?:,? (?:and )?)?)+ago")
_ZONED = re.compile(r"(.*[\dZ])(?: ?\[(.+)\]| ([A-Za-z][\w/+-]{2,}))")


def read_moment(text: str, now: datetime | None = None) -> datetime:
    """Parse ISO 8601, in UTC unless an offset or a zone follows, or a text like `10 minutes ago`.

    Raises OperationError.
    """
    plain = " ".join(text.split())
    try:
        if _AGO.fullmatch(plain.lower()):
            amounts = re.findall(_AMOUNT, plain.lower().removesuffix("ago").replace(" and ", " "))
            seconds = sum(
                (1 if count[0] == "a" else float(count)) * _SECONDS[unit] for count, unit in amounts
            )
            return (now or datetime.now(UTC)) - timedelta(seconds=seconds)
        if zoned := _ZONED.fullmatch(plain):
            return _in_zone(text, _iso(zoned[1]), zoned[2] or zoned[3])
        time = _iso(plain)
    except (ValueError, KeyError, OverflowError) as exc:
        message = (
            f'"{text}" is not a valid time: write "2026-12-18 16:20:05" (UTC), "2026-12-18T17:20:05+01:00",'
            ' "2026-12-18 17:20:05 Europe/Berlin" or "10 minutes ago"'
        )
        raise OperationError(message) from exc
    return time.replace(tzinfo=time.tzinfo or UTC)


def _iso(text: str) -> datetime:
    return datetime.fromisoformat(re.sub(r" (?=[+-]\d|Z$)", "", text.upper()))


def _in_zone(text: str, time: datetime, name: str) -> datetime:
    """Return the time in the named zone.

    Abbreviations are refused, because CST and IST each stand for several zones.
    """
    try:
        zone = UTC if name.upper() in ("UTC", "GMT") else ZoneInfo(name if "/" in name else "")
    except (ZoneInfoNotFoundError, ValueError, OSError) as exc:
        message = f'"{text}": {name} is not a known time zone; write one like Europe/Berlin, or +01:00'
        raise OperationError(message) from exc
    if time.tzinfo:
        return time
    if time.replace(tzinfo=zone, fold=0).utcoffset() != time.replace(tzinfo=zone, fold=1).utcoffset():
        message = f'"{text}" was skipped or repeated when the clocks changed; write an offset, such as +01:00'
        raise OperationError(message)
    return time.replace(tzinfo=zone)
