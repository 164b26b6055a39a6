"""HAProxy's configuration for `loadBalancer.clientAddress`; config.py and component.py insert it.

With it, HAProxy passes each client's address to the database members in a PROXY header. Members accept that
header only from an address whose health checks carry a credential (credential.py). They need no setting, so a
change restarts only the load balancers.
"""

from components.load_balancer.credential import DIGEST
from galera_swarm.settings.writers import BALANCER_VARIABLE

#: Holds a load balancer's number, which is sent as the client's port, so that members can find its sessions.
NUMBER_VARIABLE = BALANCER_VARIABLE
AWAIT_TRUST = "/opt/galera-swarm/trust.lua"

#: For `http-check send`.
_CHECK_HEADER = f' hdr Balancer "${{{NUMBER_VARIABLE}}} %[{DIGEST}]"'
#: For the writer's and the reader's section, before their own rules.
_RULES = f"""\
    default-server send-proxy-v2
    tcp-request connection set-src-port "int(${{{NUMBER_VARIABLE}}})"
.if feature(LUA)
    tcp-request inspect-delay 13s
    tcp-request content lua.await_trust
.endif
"""


def additions(is_on: bool) -> tuple[str, str]:
    """Return the extra rules of a `listen` section, and the header of its health check; empty if off."""
    return (_RULES, _CHECK_HEADER) if is_on else ("", "")


def unused_until_checked(discovery: str) -> str:
    """Return discovery.lua, changed to send a new member no client until a health check has gained its trust.

    Editing the file itself would restart the load balancers of every stack.
    """
    ready = "server:set_ready()"
    return discovery.replace(ready, f"server:set_drain(); server:check_force_nolb(); {ready}")
