"""Lets `recover-state` log in to ordered servers with only the SoftLayer account's API key.

Their SSH daemons accept no password. So each one authorizes a recovery key that is derived from its root
password, which the API shows. Nothing is stored in the account, and nobody gains access: whoever may read
that password can already log in at the server's console.
"""

import hashlib
from collections.abc import Mapping
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.servers import Servers
from providers.softlayer.client import Api, connect
from providers.softlayer.credentials import from_config
from providers.softlayer.mark import mark_of
from providers.softlayer.traces import Names, traces_of
from providers.ssh import Login, Session

_COMMENT = "galera-swarm-recovery"
_AUTHORIZE = f"""set -eu; umask 077; read -r line; file=/root/.ssh/authorized_keys
grep -qxF -- "$line" $file && exit
{{ grep -v ' {_COMMENT}$' $file; printf '%s\\n' "$line"; }} >$file.{_COMMENT}
sync $file.{_COMMENT}; mv $file.{_COMMENT} $file
"""


def account(cloud: Mapping[str, Any]) -> Api:
    """Return the API client from the section `cloud` and the environment. Raises CloudError."""
    return connect(str(cloud.get("endpoint")), from_config(cloud), "the recovery key")


def authorize(api: Api, guest_id: int, server: Session) -> None:
    """Add the recovery key to the server's authorized keys. Raises CloudError, OperationError or SshError."""
    public = _key(api, guest_id).public_key().public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH).decode()
    server.must(_AUTHORIZE, doing="authorizing the recovery key", stdin=f"{public} {_COMMENT}\n")


def guests(api: Api, stack: str, sections: Mapping[str, Mapping[str, Any]]) -> dict[int, Login]:
    """Return the stack's servers in the account, by their IDs. Raises CloudError."""
    servers = sections.get("servers") or {}
    names = Names(
        prefix=servers.get("hostnamePrefix") or Servers().hostname_prefix, domain=servers.get("domain", "")
    )
    address = (
        "primaryBackendIpAddress" if sections["cloud"].get("sshOver") == "private" else "primaryIpAddress"
    )
    return {
        int(guest["id"]): Login(address=guest[address])
        for guest in traces_of(api, mark_of(stack), names, ()).marked
        if guest.get(address) and names.have(guest["hostname"], guest["domain"])
    }


def private_key(api: Api, guest_id: int) -> str:
    """Return the server's recovery key. Raises CloudError or OperationError."""
    return _key(api, guest_id).private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, NoEncryption()).decode()


def _key(api: Api, guest_id: int) -> Ed25519PrivateKey:
    mask = "id,globalIdentifier,operatingSystem[passwords[username,password]]"
    guest = api.found("reading the root password", "Virtual_Guest", guest_id, mask=mask) or {}
    accounts = (guest.get("operatingSystem") or {}).get("passwords") or ()
    password = next(
        (account.get("password") for account in accounts if account.get("username") == "root"), None
    )
    if not password:
        message = f"the account does not show this API user the root password of server {guest_id}"
        raise OperationError(message)
    seed = f"{_COMMENT} {guest.get('globalIdentifier')} {password}"
    return Ed25519PrivateKey.from_private_bytes(hashlib.sha256(seed.encode()).digest())
