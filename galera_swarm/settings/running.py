"""Keeps a deployed stack on the images that it runs: newer defaults apply only to new stacks.

The images are read from the `PinnedImage` resources in the state (`components/infrastructure.py`), and
`settings.parse` applies them with `kept`. A resource with `delete` has been replaced, and awaits deletion.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from pydantic.alias_generators import to_snake

from galera_swarm.settings import release_series
from galera_swarm.settings.model import StackConfig

_PINNED = "pulumi-python:dynamic/swarm:PinnedImage"
_SERVICE = "docker:index/service:Service"
_BOOTSTRAP = "pulumi-python:dynamic/galera:ClusterBirth"
#: No service runs these images: programs are copied out of them.
_COPIED_FROM = ("backup.image", "backup.agentImage")
#: The resource types that show which images run.
RESOURCE_TYPES = frozenset({_PINNED, _SERVICE})

#: Images by the keys that name them, as in `database.image`.
Images = Mapping[str, str]


@dataclass(frozen=True, kw_only=True)
class Kept:
    """An image that stays because its key is unset. newest: the default for a new stack."""

    key: str
    image: str
    newest: str


def images(resources: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Return the deployed images by key, from a state's resources (each with `urn`, `type` and `outputs`).

    If an image was pinned but no service runs it, the change was refused. The former image then counts, by
    its digest, since its tag may have moved.
    """
    keys = {resource_name(key): key for key in newest_images(StackConfig())}
    living = [
        (resource, resource.get("outputs") or {}) for resource in resources if not resource.get("delete")
    ]
    in_use = [image for resource, outputs in living if (image := _of_service(resource, outputs))]
    used, former = {*in_use, *map(_bare, in_use)}, {_name(image): image for image in in_use}
    found: dict[str, str] = {}
    for resource, outputs in living:
        key = keys.get(str(resource["urn"]).rsplit("::", 1)[-1])
        asked = outputs.get("image")
        if resource["type"] == _PINNED and key and isinstance(asked, str):
            found[key] = asked if asked in used or key in _COPIED_FROM else former.get(_name(asked), asked)
    return found


def is_bootstrapped(resources: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a state's resources show that the cluster's initial bootstrap has succeeded."""
    return any(resource["type"] == _BOOTSTRAP for resource in resources)


def prometheus_server(resources: Sequence[Mapping[str, Any]]) -> str | None:
    """Return the server that runs Prometheus, from a state's resources; None if there is none."""
    for resource in resources:
        if (
            resource["type"] == _SERVICE
            and str(resource["urn"]).endswith("::monitoring")
            and not resource.get("delete")
        ):
            placement = ((resource.get("outputs") or {}).get("taskSpec") or {}).get("placement") or {}
            found = [str(rule).partition("==")[2] for rule in placement.get("constraints") or ()]
            return next(filter(None, found), None)
    return None


def kept_in_place(config: StackConfig, server: str | None) -> StackConfig:
    """Keep Prometheus on its present server, which holds its metrics, unless the configuration names one.

    server: from `prometheus_server`. It is ignored if it is no longer in the stack.
    """
    if config.monitoring.server is not None or server not in config.servers.names:
        return config
    return config.model_copy(update={"monitoring": config.monitoring.model_copy(update={"server": server})})


def _of_service(resource: Mapping[str, Any], outputs: Mapping[str, Any]) -> str:
    """Return the image of a swarm service; nothing for any other resource."""
    if resource["type"] != _SERVICE:
        return ""
    container = (outputs.get("taskSpec") or {}).get("containerSpec") or {}
    return str(container.get("image") or "")


def _bare(reference: str) -> str:
    """Return an image without its digest."""
    return reference.partition("@")[0]


def _name(reference: str) -> str:
    return _bare(reference).rsplit("/", 1)[-1].partition(":")[0]


def resources_of_state(state: Mapping[str, Any]) -> Sequence[Mapping[str, Any]]:
    """Return the resources of a state, in the format of `pulumi stack export` or of a self-managed backend's
    file. Both omit empty outputs, such as those of a component whose `up` has failed.
    """
    deployment = state.get("deployment") or (state.get("checkpoint") or {}).get("latest") or {}
    return [{"outputs": {}, **resource} for resource in deployment.get("resources") or ()]


def resource_name(key: str) -> str:
    """Return the logical name of the resource that pins the image of a key: `aerospike-agent-image`."""
    return re.sub("[A-Z]", lambda letter: f"-{letter[0].lower()}", key.replace(".", "-"))


def kept(config: StackConfig, running: Images) -> tuple[StackConfig, tuple[Kept, ...]]:
    """Return the configuration with the running image for each unset key, and those images that are older
    than the default.
    """
    defaults, sections = newest_images(config), dict[str, Any]()
    found: list[Kept] = []
    for key, image in running.items():
        name, field = (to_snake(part) for part in key.split("."))
        section = sections.get(name, getattr(config, name))
        # An empty `database.image` also counts as unset (`Database.effective_image`).
        is_none = key == "database.image" and not config.database.image
        if field in section.model_fields_set and not is_none:
            continue
        sections[name] = section.model_copy(update={field: image})
        shown, newest = _bare(image), defaults[key]
        if (
            shown != newest
            and not release_series.is_later(shown, newest)
            and getattr(section, "enabled", True)
        ):
            found.append(Kept(key=key, image=shown, newest=newest))
    return config.model_copy(update=sections), tuple(found)


def upgrade_note(kept_images: Sequence[Kept]) -> str:
    """Return one sentence on the kept images and how to upgrade them; empty if there is nothing to report."""
    ways = {
        kept_image: ", then ".join(release_series.way(kept_image.image, kept_image.newest))
        for kept_image in kept_images
    }
    each = [
        f"{kept_image.image} (new stacks get {kept_image.newest}; set {kept_image.key}: {way})"
        for kept_image, way in ways.items()
    ]
    if not each:
        return ""
    return f"this stack keeps its current versions and settings until you change them: {', '.join(each)}"


def newest_images(config: StackConfig) -> dict[str, str]:
    """Return the default images of a new stack, by key."""
    return {"database.image": config.database.of_flavor.image} | _SERVICES_IMAGES


_SERVICES_IMAGES = {
    f"{name}.{key}": image
    for name, service in StackConfig().services.items()
    for key, image in service.values(*service.IMAGES).items()
}
