"""Plans how `up` repairs the stack's swarm services that were removed, changed or stopped by hand."""

from collections.abc import Mapping
from typing import Any

from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.client.service_drift import changed_parts
from galera_swarm.cli.operations.repair.plan import Plan, Repair
from galera_swarm.cli.operations.repair.restarts import Restarts


def plan_services(declared: Declared, live: Mapping[str, Any], restarts: Restarts) -> Plan:
    """Plan the repairs of services that differ from their declaration.

    `declared` is from Pulumi's state, and `live` from `docker service inspect`, by name. What a refresh has
    recorded already is left out, since Pulumi's own preview shows it.
    """
    plan = Plan()
    for name, recorded in declared.definitions.items():
        urns, wanted = declared.urns[name], declared.services[name]
        if name not in live:
            fault = f"the service {name} is missing"
            plan.repairs.append(Repair(fault=fault, action="it is created as declared", refresh=urns))
        elif (live[name]["Spec"]["Mode"].get("Replicated") or {}).get("Replicas", wanted) < wanted:
            plan.faults.append(declared.reduced(name))
        elif parts := changed_parts(live[name], recorded):
            fault = f"the service {name} differs from its definition ({', '.join(parts)})"
            if obstacle := restarts.service_obstacle(name):
                plan.faults.append(f"{fault}; {obstacle}")
            else:
                plan.repairs.append(Repair(fault=fault, action="it restarts as declared", refresh=urns))
    return plan
