"""Inspects a virtual IP from every server and diagnoses its faults, for both `up` and `doctor`.

keepalived moves the address between the servers. PROGRAM is our script that controls it on each server.
"""

import shlex
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from providers.server_checks import Finding
from providers.ssh import Session

SERVICE = "galera-swarm-virtual-ip"
PROGRAM = f"/usr/local/sbin/{SERVICE}"
CHECK = "virtual IP"
_OTHERWISE = "or remove loadBalancer.virtualIp and give clients every server (`galera-swarm connect`)"

#: Arguments: the virtual IP, a port of the load balancers, the server's own address, those of its peers.
_SCRIPT = f"""
export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin
address=$1 port=$2 own=$3
[ ! -x {PROGRAM} ] || {PROGRAM} status
[ -z "$(ip -o addr show to "$address")" ] || echo 'holds yes'
read -r _ interface _ network _ < <(ip -o addr show to "$own")
[[ $network != */32 && $(ip -o link show "$interface") != *NOARP* ]] || echo "isolated $interface"
for peer in "${{@:4}}"; do [[ $(ip -o route get "$peer") != *' via '* ]] || echo "routed $peer"; done
if out=$(timeout 3 bash -c ': <"/dev/tcp/$0/$1"' "$address" "$port" 2>&1); then echo 'answer open'
elif [[ $out == *refused* ]] || ping -n -c 1 -w 1 "$address" >/dev/null 2>&1; then echo 'answer closed'; fi
"""


@dataclass(frozen=True, kw_only=True)
class View:
    """One server's view.

    configured: its keepalived is set up for this address. holds: the address is on one of its interfaces.
    isolated: its private interface, if that has no neighbours. routed: it reaches a peer through a router.
    answer: "open" if the load balancers' port answers at the address, "closed" if only a host does.
    """

    configured: bool = False
    running: bool = False
    holds: bool = False
    isolated: str = ""
    routed: bool = False
    answer: str = ""


def _finding(server: str, problem: str, fix: str, *, is_warning: bool = False) -> Finding:
    return Finding(server, CHECK, problem, fix, is_warning=is_warning)


def views(
    sessions: Mapping[str, Session], private_ips: Mapping[str, str], address: str, port: int
) -> dict[str, View]:
    """Ask all servers at once, without changing anything. Raises SshError."""

    def ask(name: str) -> View:
        peers = [ip for other, ip in private_ips.items() if other != name]
        command = shlex.join(["bash", "-s", "--", address, str(port), private_ips[name], *peers])
        output = sessions[name].must(command, stdin=_SCRIPT, doing="checking the virtual IP")
        fields = dict(line.partition(" ")[::2] for line in output.splitlines())
        return View(
            configured=fields.get("address") == address,
            running="running" in fields,
            holds="holds" in fields,
            isolated=fields.get("isolated", ""),
            routed="routed" in fields,
            answer=fields.get("answer", ""),
        )

    with ThreadPoolExecutor(max_workers=max(1, len(sessions))) as pool:
        return dict(zip(sessions, pool.map(ask, sessions), strict=True))


def unfit(seen: Mapping[str, View], address: str) -> Iterator[Finding]:
    """Yield why the network cannot carry the address, as far as can be seen before keepalived runs."""
    fix = f"put all servers in one layer-2 network (VLAN), {_OTHERWISE}"
    for name, view in seen.items():
        if view.isolated and len(seen) > 1:
            problem = f"{view.isolated} is a routed link without ARP neighbours, so {address} cannot move"
            yield _finding(name, problem, fix)
        elif view.routed:
            problem = f"it reaches other servers through a router, and {address} moves only within a VLAN"
            yield _finding(name, problem, fix, is_warning=True)
    free = "set loadBalancer.virtualIp to an unused address"
    if foreign := [name for name, view in seen.items() if view.holds and not view.configured]:
        yield _finding(foreign[0], f"{address} is already one of its own addresses", free)
    elif not any(view.configured for view in seen.values()):
        answered = [name for name, view in seen.items() if view.answer]
        yield from (
            _finding(name, f"another host already answers at {address}", free) for name in answered[:1]
        )


def broken(seen: Mapping[str, View], address: str) -> Iterator[Finding]:
    """Yield the faults once keepalived is set up: it must run everywhere, with one holder that all reach."""
    for name, view in seen.items():
        if not view.configured:
            yield _finding(name, f"its keepalived is not set up for {address}", "run `galera-swarm up`")
        elif not view.running:
            yield _finding(name, "its keepalived is not running", f"run `sudo {PROGRAM} start` there")
    holders = [name for name, view in seen.items() if view.holds]
    if len(holders) > 1:
        problem = f"{' and '.join(holders)} hold {address} at the same time, so they do not hear each other"
        yield _finding(
            holders[0], problem, "allow VRRP (IP protocol 112) between the servers in every firewall"
        )
    elif not holders and not any(view.answer for view in seen.values()):
        fix = f"check the load balancers with `galera-swarm status`, and `journalctl -u {SERVICE}`"
        yield from (_finding(name, f"no server holds {address}", fix) for name in list(seen)[:1])
    else:
        fix = f"the network must deliver addresses that it did not assign: reserve it there, {_OTHERWISE}"
        for name in (name for name, view in seen.items() if view.answer != "open"):
            yield _finding(name, f"it does not reach the load balancer at {address}", fix)
