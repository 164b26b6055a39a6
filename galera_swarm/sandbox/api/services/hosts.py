"""SoftLayer_Virtual_DedicatedHost in the sandbox's API: machines that an account rents whole.

`@method` registers an API method, and `@finder` the lookup behind `getObject` and the relations' getters.
"""

from typing import Any

from galera_swarm.sandbox.api.cloud import Cloud
from galera_swarm.sandbox.api.dispatch import Call, finder, method, object_id
from galera_swarm.sandbox.api.errors import refuse
from galera_swarm.sandbox.api.hosts import guests_on, host_of, put_host
from galera_swarm.sandbox.api.places import BY_ID, DATACENTERS
from galera_swarm.sandbox.api.records import stamp
from galera_swarm.sandbox.api.views.hosts import host_view
from galera_swarm.sandbox.api.views.network import router
from galera_swarm.sandbox.api.wanted import as_dict

SERVICE = "Virtual_DedicatedHost"


@finder(SERVICE)
def _find(cloud: Cloud, call: Call) -> dict[str, Any]:
    return host_view(cloud, host_of(cloud, object_id(call)))


@method(SERVICE, "getAvailableRouters", returns="Hardware_Router[]")
def _routers(_cloud: Cloud, call: Call) -> list[dict[str, Any]]:
    wanted = as_dict("dedicatedHost", call.arg(0))
    place = BY_ID.get(as_dict("datacenter", wanted.get("datacenter")).get("id") or 0)
    return [router(each, public=False) for each in ([place] if place else DATACENTERS)]


@method(SERVICE, "deleteObject")
def _delete(cloud: Cloud, call: Call) -> bool:
    with cloud.store.write():
        host = host_of(cloud, object_id(call))
        left = guests_on(cloud, host.id)
        if left:
            names = ", ".join(guest.fqdn for guest in left)
            refuse(f"Unable to cancel dedicated host {host.id}: it has guests ({names}).")
        host.cancel_date = host.modify_date = stamp()
        put_host(cloud, host)
    return True
