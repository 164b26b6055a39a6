"""The base class of providers that call SoftLayer's API."""

from collections.abc import Mapping
from typing import Any

from pulumi.dynamic import ConfigureRequest

from providers.softlayer import client
from providers.softlayer.credentials import CONFIG_KEY, from_config
from providers.stateless import StatelessProvider


class CloudProvider(StatelessProvider):
    """A provider that calls the cloud. It is stateless except for the config's `cloud` object."""

    #: What messages call the object, with inputs in braces.
    SUBJECT = ""
    _cloud: Any = None

    def configure(self, req: ConfigureRequest) -> None:
        """Keep the credentials; they are validated when a call needs them."""
        self._cloud = req.config.get(CONFIG_KEY)

    def connect(self, props: Mapping[str, Any], subject: str = "") -> client.Api:
        """Return the API client for one operation.

        Raises CredentialsError when the credentials are incomplete.
        """
        subject = subject or self.SUBJECT.format_map(props)
        return client.connect(str(props["endpoint"]), from_config(self._cloud), subject)
