"""A check for `settings.load` that new images exist in their registries, before any server is ordered."""

from collections.abc import Iterator

from galera_swarm.settings import Problem
from galera_swarm.settings.checks import Check, Context
from galera_swarm.settings.problems import show
from providers.swarm.image_tags import HUB, missing, registry_named, split


def exist(context: Context) -> Iterator[Problem]:
    """Query the registries for images that the stack does not run yet.

    Skipped for the sandbox, which has its own images, for existing servers, which may have them already, and
    for Docker Hub if the servers use a mirror, which may have more.
    """
    config = context.config
    if config.cloud.is_on_this_machine or context.listed:
        return
    running = set((context.running or {}).values())
    # A registry may tell an anonymous client that a private image does not exist.
    private = {registry_named(account.registry) for account in config.host.registry_auth}
    new_images = {
        key: image
        for key, image in config.images.items()
        if image not in running and "@" not in image and split(image)[0] not in private
        if not (config.host.registry_mirrors and split(image)[0] == HUB)
    }
    not_found = missing(dict.fromkeys(new_images.values()))
    for key, image in new_images.items():
        if image in not_found:
            registry, name, tag = split(image)
            text = f"{registry} has no tag {tag} of {name}: name one that it has"
            yield Problem(key=key, value=show(image), text=text)


IMAGE_TAGS = Check(reads=("cloud.endpoint",), find=exist)
