"""Finds out which release each member runs and whether it is Synced, before an upgrade or a restart."""

import shlex
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from providers.containers import find_container
from providers.galera.upgrade_path import MemberRun, Release
from providers.galera.volume_state import QUERY_SECONDS, locating
from providers.members.requests import ask
from providers.members.root_client import ROOT_CLIENT
from providers.ssh import Session, SshError, Target, connect

#: How long to wait for a server before its member counts as unreachable.
PATIENCE_SECONDS = 15.0

#: Prints KEY, tab, VALUE lines. data: the volume has data. ran: the version that last ran on it.
#: server: the binary's version, since a user's option can change the one that SQL reports.
_INSPECT = r"""
({locating}
[ ! -d "$m/mysql" ] || printf 'data\tyes\n'
sed -n '1s/^/ran\t/p' "$m/.galera-swarm/server" 2>/dev/null)
{container}
[ -n "$c" ] || exit 0
docker inspect -f '{{{{printf "image\t%s" .Config.Image}}}}' "$c"
docker exec "$c" sh -c '"$(command -v mariadbd || command -v mysqld)" --no-defaults --version' 2>/dev/null |
    sed "s/.* Ver /server\t/; s/ .*//"
docker exec "$c" bash -c {root_client} {versioned} 2>/dev/null
exit 0
"""
#: Run as root, since the monitor account sees only its own tables. The row `looked` shows that it succeeded.
_VERSIONED = (
    "SET SESSION max_statement_time = 30;"
    " SELECT 'versioned', CONCAT(table_schema, '.', table_name) FROM information_schema.tables"
    " WHERE table_type = 'SYSTEM VERSIONED' LIMIT 1;"
    " SELECT 'looked', 'yes'"
)


def member_run(server: Session, member: Mapping[str, Any]) -> MemberRun:
    """Return what a member (a `MemberVolume`) is running on this server. Raises SshError."""
    service = str(member.get("service") or member["member"])
    done = server.run(
        _INSPECT.format(
            locating=locating(member),
            container=find_container(service),
            root_client=shlex.quote(f'{ROOT_CLIENT} --connect-timeout=5 -NBe "$0"'),
            versioned=shlex.quote(_VERSIONED),
        ),
        timeout_seconds=QUERY_SECONDS,
    )
    fields = dict(line.split("\t", 1) for line in done.stdout.splitlines() if "\t" in line)
    facts = (
        ask(server, service, "status", with_tables=False).content.get("facts", {})
        if "image" in fields
        else {}
    )
    return _parse_run(str(member["member"]), facts | fields)


def member_runs(members: Sequence[Mapping[str, Any]]) -> list[MemberRun]:
    """Query all members in parallel. One whose server does not answer is marked as unreachable."""

    def query(member: Mapping[str, Any]) -> MemberRun:
        try:
            with connect(Target.from_inputs(member["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
                return member_run(server, member)
        except SshError as exc:
            lacks = f"cannot be queried ({exc})"
            return MemberRun(member=str(member["member"]), lacks=lacks, versioned=None, is_out_of_reach=True)

    with ThreadPoolExecutor(max_workers=max(1, min(16, len(members)))) as pool:
        return list(pool.map(query, members))


def _parse_run(member: str, fields: Mapping[str, str]) -> MemberRun:
    ran = fields.get("ran", "")
    server = fields.get("server") or ran
    state, component = fields.get("wsrep_local_state_comment", ""), fields.get("wsrep_cluster_status", "")
    if "image" not in fields:
        lacks = "does not run" if "data" in fields else ""  # without data, it is yet to be created
    elif not state:
        lacks = "does not accept SQL"
    else:
        lacks = "" if (state, component) == ("Synced", "Primary") else f"is {state}, {component}"
    return MemberRun(
        member=member,
        release=Release(server=server, galera=fields.get("wsrep_provider_version", "")) if server else None,
        served=Release(server=ran) if not server.startswith(ran) else None,
        lacks=lacks,
        image=fields.get("image", "").partition("@")[0],
        versioned=fields.get("versioned", "") if "looked" in fields else None,
        oldest=by_seniority(fields.get("view_now", "").partition(" ")[2])[0] if not lacks else "",
    )


def by_seniority(view: str) -> list[str]:
    """Return the members of a view in the order in which they joined.

    Each ID in `ID/NAME/ADDRESS,…` is a version 1 UUID, which contains a timestamp.
    """
    joined = {}
    for entry in view.split(","):
        identity, name, *_ = (*entry.split("/"), "", "")
        low, middle, high, *_ = (*identity.split("-"), "", "", "")
        joined[high[1:] + middle + low] = name
    return [joined[time] for time in sorted(joined)]
