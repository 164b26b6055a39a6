"""The default of `wordpress.privileges`: a running site keeps its own, since a plugin may need them.

These are the SQL privileges of WordPress's account. `settings.parse` calls `kept` with the result of
`deployed` for Pulumi's state. A new site gets `grants.OF_APPLICATION`.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from galera_swarm.settings import grants
from galera_swarm.settings.model import StackConfig

_COMPONENT: Final = "galera-swarm:galera:SqlObjects"
_USER: Final = "pulumi-python:dynamic/galera:DatabaseUser"
#: The resource types that show the site's privileges.
RESOURCE_TYPES: Final = frozenset({_COMPONENT, _USER})


def deployed(resources: Sequence[Mapping[str, Any]]) -> tuple[str, ...]:
    """Return the privileges of the site's account, from a state's resources; empty without a site.

    The component's outputs come first, because a refresh rewrites the account's. Early releases lack them.
    """
    declared, found = [], []
    for resource in resources:
        name, outputs = str(resource.get("urn")).rpartition("::")[2], resource.get("outputs") or {}
        if resource["type"] == _COMPONENT and name == "wordpress-sql":
            declared += [grant for user in outputs.get("declaredUsers", {}).values() for grant in user]
        elif resource["type"] == _USER and name.startswith("wordpress-sql-"):
            found += [grant for grant in outputs.get("grants") or () if grant["on"] == f"{outputs['user']}.*"]
    privileges = next((grant["privileges"] for grant in declared + found), ())
    return tuple(privilege for privilege in privileges if privilege in grants.PRIVILEGES)


def kept(config: StackConfig, running: Sequence[str]) -> StackConfig:
    """Return the configuration with the site's privileges filled in."""
    privileges = config.wordpress.privileges or tuple(running) or grants.OF_APPLICATION
    site = config.wordpress.model_copy(update={"privileges": privileges})
    return config.model_copy(update={"wordpress": site})
