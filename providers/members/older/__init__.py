"""Carries out requests in the members of 0.7.0 and earlier, which have scripts in place of the interface.

Providers and commands must reach such members until their stack has been updated, and to recover it.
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
#: A container that is no member has none of these files.
_STATE = """for name in phase reason view_now tables worked draining; do
    printf '%s=%s\\n' "$name" "$(cat "/dev/shm/galera-swarm/$name" 2>/dev/null)"; done"""
_READ = """exec timeout 10 "$(command -v mariadb || command -v mysql)" \\
    --defaults-file=/dev/shm/galera-swarm/monitor.cnf --connect-timeout=5 -NBe """
#: Defines `login_options USER SECRET`, which prints an option file. SECRET is root or monitor.
_LOGIN_OPTIONS = r"""
login_options() {
    local password
    IFS= read -r password <"/run/secrets/galera_$2_password"
    password=${password//\\/\\\\} password=${password//\"/\\\"}
    printf '%s\n' '[mysql]' 'init-command=SET wsrep_sync_wait = 0 /*M! , wsrep_OSU_method = TOI */' \
        '[client]' "user=$1" "password=\"$password\"" socket=/run/mysqld/mysqld.sock \
        ${GALERA_TLS_CLIENTS:+disable-ssl-verify-server-cert}
}
"""
#: Sets `login` to root's option file, which is unlinked at once. A login for the extra port wins.
ROOT_LOGIN = f"""{_LOGIN_OPTIONS}
login=$(mktemp -p /dev/shm) && login_options root root >"$login" && exec 9<"$login" || exit
cat /dev/shm/galera-swarm/crowded.cnf >>"$login" 2>/dev/null
rm -f "$login"
login=/dev/fd/9"""


def script_for(request: str, arguments: Mapping[str, Any]) -> str:
    """Return the bash script that does what the request asks for."""
    match request:
        case "state" | "transfers":
            return _STATE if request == "state" else _TRANSFERS
        case "read":
            return _READ + shlex.quote(arguments["statement"])
        case "logins":
            return _LOGIN_OPTIONS + _script(request, {"accounts": " ".join(arguments["accounts"])})
        case "resync":
            donor = arguments["donor"]
            return f"{_NEEDS_VOLUME if donor else ''}{_CONSISTENCY} resync {shlex.quote(donor)}"
        case "acknowledge":
            action = "delete-data" if arguments["deletes_data"] else "acknowledge"
            return f"{_CONSISTENCY} {action} {' '.join(map(str, arguments['times']))} && {_CONSISTENCY} show"
    return _script(request, arguments)


def _script(request: str, arguments: Mapping[str, Any]) -> str:
    words = {name: "yes" if value is True else value or "" for name, value in arguments.items()}
    variables = " ".join(f"{name}={shlex.quote(text)}" for name, text in words.items())
    return f"{variables}\n{Path(__file__).with_name(f'{request}.sh').read_text('utf-8')}"


def reply_in(request: str, output: str) -> dict[str, Any]:
    """Return what that script has printed in the form of the supervisor's reply."""
    lines = list(filter(None, output.split("\n")))
    match request:
        case "status":
            return _status(lines)
        case "state":
            return dict(line.partition("=")[::2] for line in lines)
        case "read":
            return {"rows": [line.split("\t") for line in lines]}
        case "logins":
            options = [line for line in lines if line.startswith("--")]
            errors = dict(line.partition("\t")[::2] for line in lines if line not in options)
            return {"errors": errors, "options": options}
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
