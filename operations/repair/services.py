"""Finds declared services that were removed, rolled back or stopped by hand."""

import json
from collections.abc import Mapping
from typing import Any

from client.declared import Declared
from operations.repair.plan import Plan, Repair
from providers.ssh import Session

_INSPECT = """ids=$(docker service ls -q) || exit
if [ -n "$ids" ]; then docker service inspect $ids; else echo '[]'; fi"""


def read_services(server: Session, seconds: int) -> dict[str, Any] | None:
    """The swarm's services by name; None on a worker, and without a leader. Raises SshError."""
    done = server.run(f"timeout {seconds} sh", stdin=_INSPECT, timeout_seconds=3 * seconds)
    return {one["Spec"]["Name"]: one for one in json.loads(done.stdout)} if done.ok else None


def plan_services(declared: Declared, live: Mapping[str, Any]) -> Plan:
    """What a refresh has recorded already is left out, since Pulumi's own preview shows it."""
    plan = Plan()
    for name, recorded in declared.containers.items():
        urns, wanted = declared.urns[name], declared.services[name]
        if name not in live:
            fault = f"the service {name} is missing"
            plan.repairs.append(Repair(fault=fault, action="it is created as declared", refresh=urns))
        elif (live[name]["Spec"]["Mode"].get("Replicated") or {}).get("Replicas", wanted) < wanted:
            plan.faults.append(declared.reduced(name))
        elif _is_rolled_back(live[name], recorded):
            fault = f"the service {name} was rolled back by hand"
            plan.repairs.append(Repair(fault=fault, action="it restarts as declared", refresh=urns))
    return plan


def _is_rolled_back(service: Mapping[str, Any], recorded: Mapping[str, Any]) -> bool:
    """Our services never roll back by themselves. A second rollback returns to the recorded definition."""
    if not recorded or not (service.get("UpdateStatus") or {}).get("State", "").startswith("rollback"):
        return False
    live = service["Spec"]["TaskTemplate"]["ContainerSpec"]
    now = {
        "image": live["Image"],
        "env": dict(one.partition("=")[::2] for one in live.get("Env", ())),
        "configs": {one["ConfigID"] for one in live.get("Configs", ())},
        "secrets": {one["SecretID"] for one in live.get("Secrets", ())},
    }
    for key, value in now.items():
        was = recorded.get(key) or {}
        if '"ciphertext"' in json.dumps(was):  # encrypted in the state, so it cannot be compared
            continue
        if value != ({one[f"{key[:-1]}Id"] for one in was} if isinstance(value, set) else was):
            return True
    return False
