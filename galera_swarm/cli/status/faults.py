"""Finds the faults that `galera-swarm status` reports although all members may be Synced. No I/O.

`now` holds what the servers answered, and `now.declared` the services and users in Pulumi's state.
"""

from collections import defaultdict
from collections.abc import Iterator

from galera_swarm.cli.client.accounts import Inventory
from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.client.server_clocks import skew
from galera_swarm.cli.client.service_drift import changed_parts
from galera_swarm.cli.status.live import StackNow
from galera_swarm.services.agent_common.masking import printable
from providers.galera.accounts import POLICY_ADVICE

#: For each kind of fault, its words in the first line of the screen.
HEADLINES = {
    "addresses": "an address does not serve clients",
    "services": "a service is not running",
    "accounts": "an account or a database needs repair",
    "servers": "a server needs repair",
    "clocks": "the servers' clocks differ",
}
_UP = "Run `galera-swarm up`."


def stack_faults(now: StackNow) -> dict[str, list[str]]:
    """Return a sentence for each fault, with its fix, by the keys of `HEADLINES`."""
    checked = (_addresses(now), service_faults(now), _accounts(now), _servers(now), skew(now.clocks))
    found = zip(HEADLINES, checked, strict=True)
    return {name: texts for name, lines in found if (texts := [*map(printable, lines)])}


def _addresses(now: StackNow) -> Iterator[str]:
    failed = [probe for probe in now.probes if probe.problem]
    for probe in failed:
        yield (
            f"{probe.address} ({probe.role}, {probe.server or 'virtual IP'}) "
            f"from {probe.source}: {probe.problem}."
        )
    if failed:
        yield "Run `galera-swarm doctor`, and see docs/runbooks/services.md#an-address-does-not-serve"


def service_faults(now: StackNow) -> Iterator[str]:
    """Yield a sentence for each declared service that does not run as declared."""
    if now.declared.failure:
        yield f"The declared services and users are unknown: {now.declared.failure}"
    if now.declared.services and not now.services:
        yield "No swarm manager lists any service."
        return
    listed = {service.get("Name"): service.get("Replicas", "") for service in now.services}
    for name, declared in now.declared.services.items():
        if name not in listed:
            yield f"The service {name} is missing. {_UP}"
            continue
        running, wanted = map(int, listed[name].split()[0].split("/"))
        if wanted < declared:
            yield now.declared.reduced(name)
        elif running < wanted:
            yield f"The service {name} runs {running} of {wanted} containers. {_cause(name, now)}"


def _cause(service: str, now: StackNow) -> str:
    """Return Docker's error for a service that lacks containers, and the next step."""
    advice = f"See `galera-swarm logs {service}`."
    if not now.diagnosis or service not in now.diagnosis.swarm.services:
        return advice
    swarm = now.diagnosis.swarm
    if parts := changed_parts(swarm.services[service], now.declared.definitions.get(service, {})):
        advice = f"It differs from its definition ({', '.join(parts)}). {_UP}"
    elif broken := {fault.server: None for fault in now.diagnosis.findings() if fault.stops_containers}:
        advice = f"Repair {', '.join(broken)} first."
    errors = dict.fromkeys(task.error or task.state for task in swarm.tasks if task.service == service)
    return f"Docker reports: {'; '.join(errors)}. {advice}" if errors else advice


def _servers(now: StackNow) -> Iterator[str]:
    findings = now.diagnosis.findings() if now.diagnosis else ()
    return (str(fault) for fault in findings if not fault.is_warning)


def _accounts(now: StackNow) -> Iterator[str]:
    members = defaultdict(list)
    for member in now.members:
        for text in _of_member(member.inventory, now.declared) if member.inventory else ():
            members[text].append(member.member)
    return (f"On {', '.join(names)}, {text}" for text, names in members.items())


def _of_member(has: Inventory, declared: Declared) -> Iterator[str]:
    """Yield what is wrong with one member's accounts and databases. ERROR 1820 is an expired password."""
    fix = (
        "See docs/explanation/security.md#hardening"
        if has.failure and "ERROR 1820" not in has.failure
        else _UP
    )
    for account, wrong in has.faults():
        yield f"the account {account.name} {wrong}; {account.needed_by} need it. {fix}"
    if has.failure:
        yield f"the accounts cannot be checked: {has.failure}"
        return
    for name, grants in declared.users.items():
        if any(name == account.name for account, _ in has.faults()):
            continue
        if wrong := has.lacks(name, grants):
            yield f"the declared user {name} {wrong}. {_UP}"
        elif (state := has.accounts[name]) in ("is locked", "has an expired password"):
            yield f"the declared user {name} {state}. Unlock it or set its password again with ALTER USER."
    for name in declared.databases:
        if not has.has_database(name):
            yield declared.lost(name)
    if has.policies:
        yield f"{', '.join(has.policies)} {POLICY_ADVICE}"
