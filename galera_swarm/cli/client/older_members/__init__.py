"""Carries out requests in the members of 0.7.0 and earlier, which have scripts in place of the interface.

Commands must reach such members until their stack has been updated, and to recover it.
"""

import shlex
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

_CONSISTENCY = "/opt/galera-swarm/consistency"
_TRANSFERS = """. /opt/galera-swarm/member.sh; grep -aF 'State transfer from' "$log_file" || true"""
#: Without a volume, the request and its donor would be lost with the container.
_NEEDS_VOLUME = """[ "${GALERA_STORAGE-}" != ephemeral ] || {
    echo 'with database.storage: ephemeral it cannot remember a donor; leave out --donor' >&2; exit 1; }
"""


def script_for(request: str, arguments: Mapping[str, Any]) -> str:
    """Return the bash script that does what the request asks for."""
    match request:
        case "transfers":
            return _TRANSFERS
        case "resync":
            donor = arguments["donor"]
            return f"{_NEEDS_VOLUME if donor else ''}{_CONSISTENCY} resync {shlex.quote(donor)}"
        case "acknowledge":
            action = "delete-data" if arguments["deletes_data"] else "acknowledge"
            return f"{_CONSISTENCY} {action} {' '.join(map(str, arguments['times']))} && {_CONSISTENCY} show"
    words = {name: "yes" if value is True else value or "" for name, value in arguments.items()}
    variables = " ".join(f"{name}={shlex.quote(text)}" for name, text in words.items())
    return f"{variables}\n{Path(__file__).with_name(f'{request}.sh').read_text('utf-8')}"


def reply_in(request: str, output: str) -> dict[str, Any]:
    """Return what that script has printed in the form of the supervisor's reply."""
    lines = list(filter(None, output.split("\n")))
    match request:
        case "status":
            return _status(lines)
        case "acknowledge":
            return {"incidents": _incidents(lines)}
        case "transfers":
            return {"lines": lines}
    return {"outcome": output.strip()}


def _status(lines: Iterable[str]) -> dict[str, Any]:
    reply: dict[str, Any] = {"answer": {}, "facts": {}, "tables": [], "incidents": []}
    for line in lines:
        key, _, value = line.partition("=")
        if line.startswith("answer "):
            reply["answer"] = dict(word.partition("=")[::2] for word in line.split() if "=" in word)
        elif key == "finding":
            reply["incidents"] += _incidents([value])
        elif key == "table":
            kind, count, table, engine = value.split("\t")
            reply["tables"].append([kind, int(count), table, engine])
        elif key == "ddl":
            seconds, _, statement = value.partition("\t")
            reply["ddl"] = [int(seconds), statement] if seconds.isdigit() else None
        else:
            reply["facts"][key] = value
    return reply


def _incidents(lines: Iterable[str]) -> list[dict[str, Any]]:
    """Lines of other kinds are skipped."""
    found = []
    for line in lines:
        match ["" if field == "-" else field for field in line.split("\t")]:
            case ["voted-out", time, state, data, position, votes, statement, *_]:
                texts = {"data": data, "position": position, "votes": votes, "statement": statement}
                found.append({"time": int(time), "is_new": state == "new", **texts})
    return found
