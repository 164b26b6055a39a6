"""Section `cloud`: the SoftLayer API endpoint, its credentials, and SSH access to the servers."""

from pathlib import Path
from typing import Annotated, Literal
from urllib.parse import urlsplit

from pydantic import Field, SecretStr

from galera_swarm.settings.model.section import Section

#: Fallbacks for the two credentials, with the names that the SoftLayer client reads.
USERNAME_VARIABLE = "SL_USERNAME"
API_KEY_VARIABLE = "SL_API_KEY"

#: The only hosts with which the SoftLayer provider uses plain HTTP.
LOOPBACK_HOSTS = frozenset({"127.0.0.1", "localhost", "::1"})


class Cloud(Section):
    """The SoftLayer (IBM Cloud Classic) account that owns the servers."""

    endpoint: Annotated[str, Field(json_schema_extra={"required": True})] = ""
    """URL of the XML-RPC API, such as `https://api.softlayer.com/xmlrpc/v3.1`. `http` is accepted only for
    the sandbox."""

    username: Annotated[str, Field(json_schema_extra={"required": True})] = ""
    """API user; or set `SL_USERNAME`."""

    api_key: Annotated[SecretStr, Field(json_schema_extra={"required": True})] = SecretStr("")
    """API key; or set `SL_API_KEY`."""

    timeout_seconds: Annotated[int, Field(ge=5, le=3600)] = 120
    """Timeout of one API call."""

    order_doubt_seconds: Annotated[int, Field(ge=1, le=3600)] = 300
    """How long to search for an order whose outcome is unknown, before the run fails."""

    provision_timeout_minutes: Annotated[int, Field(ge=1, le=1440)] = 90
    """How long to wait for an ordered server."""

    max_monthly_cost: Annotated[int, Field(ge=1, le=100_000_000)] | None = None
    """Monthly cost limit before tax, in the account's currency. A run that would exceed it orders nothing."""

    ssh_key_file: str | None = None
    """Private SSH key (OpenSSH format, no passphrase), relative to the project. Generated if missing, as RSA
    if its name says so. Default: `.secrets/<stack>/ssh_ed25519` in the sandbox, `ssh_rsa` for new cloud
    stacks."""

    ssh_over: Literal["public", "private"] = "public"
    """Which server address SSH uses. `private` needs a route to the private network, such as a VPN."""

    @property
    def is_on_this_machine(self) -> bool:
        """Return whether the endpoint is the sandbox."""
        return urlsplit(self.endpoint).hostname in LOOPBACK_HOSTS

    def key_file_of(self, stack: str, root: Path) -> str:
        """Return the private SSH key's file, as configured or the stack's own.

        RSA is the only kind that SoftLayer documents for its accounts.
        """
        if self.ssh_key_file is not None:
            return self.ssh_key_file
        usual = f".secrets/{stack}/ssh_ed25519"
        return usual if self.is_on_this_machine or (root / usual).exists() else f".secrets/{stack}/ssh_rsa"
