"""Examines a stack for drift that Pulumi does not see, and plans the repairs that `up` and `preview` show.

It covers accounts, services, swarm nodes and their certificates, firewalls and Docker daemons. Planning
changes nothing.
"""

import functools
import json
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from galera_swarm.cli.client.accounts import Inventory, has_inventory, take_inventory
from galera_swarm.cli.client.declared import Declared, read_declared
from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.members import query
from galera_swarm.cli.client.server_faults import Diagnosis, Remedy
from galera_swarm.cli.client.server_survey import Survey, survey
from galera_swarm.cli.client.server_swarm_checks import LOST_PORT_ERROR
from galera_swarm.cli.client.stack import DeployedStack, NotDeployedError
from galera_swarm.cli.operations.repair.accounts import plan_accounts
from galera_swarm.cli.operations.repair.certificates import can_lengthen, certificate_repair
from galera_swarm.cli.operations.repair.engines import LOST_PORT, has_leaked_port, plan_restarts, plan_revival
from galera_swarm.cli.operations.repair.firewall import firewall_repair
from galera_swarm.cli.operations.repair.nodes import node_repair
from galera_swarm.cli.operations.repair.plan import Plan, Repair
from galera_swarm.cli.operations.repair.restarts import Restarts
from galera_swarm.cli.operations.repair.services import plan_services
from providers.patience import Patience
from providers.ssh import SshError, connect

#: To connect, before and after the run. A lost server must not delay the `up` that replaces it.
_SECONDS, _SECONDS_AFTERWARDS = 8, 20
#: For a busy server to answer, and for a repair to take effect everywhere.
_SETTLING_SECONDS = 60


@dataclass
class _Findings:
    """What was found on one server. survey: None if the server was not reached."""

    host: Host
    plan: Plan = field(default_factory=Plan)
    survey: Survey | None = None
    has_leaked_port: bool = False


def plan_repairs(stack: DeployedStack, seconds: int = _SECONDS) -> Plan:
    """Return the repairs that the stack needs.

    The plan is empty if nothing is deployed. A failure is an entry in `unchecked`.
    """
    try:
        return _examine(stack, seconds)
    except NotDeployedError:
        return Plan()
    except Exception as exc:  # noqa: BLE001 - a damaged stack needs its `up` all the more
        return Plan(unchecked=[f"accounts and services: {exc!r}"])


def still_missing(stack: DeployedStack) -> list[str]:
    """Examine the stack again after `up`, which may also have fixed what the plan had to leave out."""
    for _ in Patience(_SETTLING_SECONDS).pauses():
        left = plan_repairs(stack, _SECONDS_AFTERWARDS)
        if not left.repairs and not left.unchecked:
            break
    return left.missing()


def _examine(stack: DeployedStack, seconds: int) -> Plan:
    outputs = stack.outputs()
    servers, declared = hosts(outputs).values(), read_declared(stack)
    root = functools.cache(lambda: _root_password(stack))
    with ThreadPoolExecutor(max_workers=len(servers) or 1) as pool:
        found = list(pool.map(lambda host: _on_server(host, declared, root, seconds), servers))
    plan = Plan(unchecked=[f"the declared services and users: {declared.failure}"] * bool(declared.failure))
    for result in found:
        plan.add(result.plan)
    diagnosis = Diagnosis(outputs, {result.host.name: result.survey for result in found if result.survey})
    first = next(iter(hosts(outputs)))  # Pulumi's Docker provider talks to this server only
    restarts = Restarts(stack, outputs, diagnosis.swarm.services)
    plan.add(_plan_services(declared, diagnosis, first, restarts))
    leaking = [result.host.name for result in found if result.has_leaked_port]
    plan.add(_plan_servers(stack, diagnosis, leaking, restarts))
    if diagnosis.leads_another_swarm(first):
        plan.refusal = (
            f"{first} manages another swarm than the other servers, and Pulumi would act on that swarm;"
            f" run `galera-swarm rejoin --server {first} --stack {stack.name}`"
        )
    return plan


def _plan_services(declared: Declared, diagnosis: Diagnosis, first: str, restarts: Restarts) -> Plan:
    if not diagnosis.manager:
        return Plan(unchecked=["the services: no swarm manager lists them"])
    plan, local = (
        plan_services(declared, diagnosis.swarm.services, restarts),
        diagnosis.surveys.get(first, Survey()).local,
    )
    if local and local.is_manager:
        return plan
    postponed = (f"{repair.fault}; run up again once {first} is a manager" for repair in plan.repairs)
    return Plan(faults=[*plan.faults, *postponed])


def _plan_servers(stack: DeployedStack, diagnosis: Diagnosis, leaking: list[str], restarts: Restarts) -> Plan:
    """Plan the repairs of the servers.

    `leaking` lists the servers whose Docker reserves a port for no container, until it restarts.
    """
    plan, servers = Plan(), hosts(diagnosis.outputs)
    stuck = dict.fromkeys(leaking, LOST_PORT)
    broken = [fault for fault in diagnosis.faults() if not fault.remedy.is_repaired_by_up]
    plan.unchecked += (f"server {fault}" for fault in broken)
    for fault in diagnosis.findings():
        if fault.remedy is Remedy.UP:
            plan.repairs.append(node_repair(fault, diagnosis, stack.resources()))
        elif fault.remedy is Remedy.FIREWALL:
            plan.repairs.insert(0, firewall_repair(fault, servers[fault.server]))
        elif fault.remedy is Remedy.RESTART and not LOST_PORT_ERROR.search(fault.text):
            stuck.setdefault(fault.server, fault.text)
    for fault in broken:  # it would not come back, and the others would wait for it
        stuck.pop(fault.server, None)
    try:
        if diagnosis.manager:
            plan.add(plan_restarts([(servers[name], fault) for name, fault in stuck.items()], restarts))
        else:
            reached = [servers[name] for name in diagnosis.surveys]
            plan.add(plan_revival(reached, restarts))
    except SshError as exc:
        plan.unchecked.append(f"whether Docker can restart: {exc}")
    if can_lengthen(diagnosis):
        plan.repairs.append(certificate_repair(diagnosis, stack.resources()))
    return plan


def _root_password(stack: DeployedStack) -> str:
    for resource in stack.resources(show_secrets=True):
        if resource["type"] == "pulumi-python:dynamic/galera:RootAccount":
            return str(json.loads(resource["outputs"]["root_password"]["plaintext"]))
    return stack.outputs(show_secrets=True)["databaseRootPassword"]


def _on_server(host: Host, declared: Declared, root: Callable[[], str], seconds: int) -> _Findings:
    found = _Findings(host)
    try:
        with connect(host.target(), deadline_seconds=seconds) as session:
            found.survey = survey(session)
            if found.survey.engine:
                return found
            found.has_leaked_port = has_leaked_port(session)
            for member, service in host.members.items():
                if has_inventory(answer := query(session, service)):
                    has = take_inventory(session, service, declared.users)
                    found.plan.add(plan_accounts(host, member, has, root))
                    found.plan.add(plan_declared(declared, has))
                elif not answer.serves:
                    found.plan.unchecked.append(f"the accounts on {member}: its state is '{answer.state}'")
    except SshError as exc:
        found.plan.unchecked.append(f"server {host.name}: {exc}")
    return found


def plan_declared(declared: Declared, has: Inventory) -> Plan:
    """Return the declared users and databases that one member lacks. An empty database would hide a loss."""
    plan = Plan()
    if has.failure:
        return plan
    own = {account.name for account in has.own if account.grants}
    for name, grants in declared.users.items():
        if name in declared.urns and name not in own and (wrong := has.lacks(name, grants)):
            kept = "that is granted, and its password and other privileges stay"
            action = kept if name in has.accounts else "it is created as declared"
            plan.repairs.append(Repair(fault=f"the user {name} {wrong}", action=action, user=name))
    lost = (name for name in declared.recorded_databases if not has.has_database(name))
    plan.faults += map(declared.lost, lost)
    return plan
