"""How a load balancer proves itself to a member (services/supervisor/balancers.py).

It sends a hash of its own address and a shared token, so a copy is useless at any other address.
"""

import hashlib

#: HAProxy's expression for that hash.
DIGEST = "bc_src,concat(/,proc.token),sha2(256),hex,lower"


def secret_section(exchange_token: str) -> str:
    """Return the section that sets the token. It is a hash, so it does not reveal the members' own token."""
    token = hashlib.sha256(f"load-balancer/{exchange_token}".encode()).hexdigest()
    return f"\nglobal\n    set-var proc.token str({token})\n"
