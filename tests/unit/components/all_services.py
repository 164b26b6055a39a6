"""The changes to the configuration that switch on every service and TLS."""

from typing import Any

from galera_swarm.settings.model import StackConfig

EVERYTHING: dict[str, Any] = {
    **{f"{name}.enabled": True for name in StackConfig().services},
    "wordpress.adminEmail": "admin@sandbox.test",
    "wordpress.uploads.kind": "volume",
    "database.tls.clients": "optional",
}
