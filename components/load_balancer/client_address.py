"""The load balancer's part of `loadBalancer.clientAddress`.

The members' is services/galera/routing/balancers.sh.

Members need no setting for it, so switching it restarts only the load balancers.

With it, HAProxy passes each client's address to the members in a PROXY header. Members accept that header
only from an address whose health checks carry a hash of that address and a shared token.
"""

import hashlib

#: In each load balancer's environment. It is sent as the client's port, by which members find its sessions.
NUMBER_VARIABLE = "GALERA_BALANCER"
AWAIT_TRUST = "/opt/galera-swarm/trust.lua"

#: For `http-check send`. The hash is valid only for this container's address, so a copy is useless elsewhere.
_CHECK_HEADER = f' hdr Balancer "${{{NUMBER_VARIABLE}}} %[bc_src,concat(/,proc.token),sha2(256),hex,lower]"'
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
    """Return the rules of a section, and the header of its health check."""
    return (_RULES, _CHECK_HEADER) if is_on else ("", "")


def secret_section(exchange_token: str) -> str:
    """Return the configuration with the token, which gives no access to the members' exchange."""
    token = hashlib.sha256(f"load-balancer/{exchange_token}".encode()).hexdigest()
    return f"\nglobal\n    set-var proc.token str({token})\n"


def unused_until_checked(discovery: str) -> str:
    """Changes discovery.lua, whose new members count as up, but would refuse the header before a check.

    Editing the file itself would restart the load balancers of every stack.
    """
    ready = "server:set_ready()"
    return discovery.replace(ready, f"server:set_drain(); server:check_force_nolb(); {ready}")
