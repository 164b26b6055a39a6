"""The maintenance advice in `galera-swarm status`: old or faulty releases, and outdated settings."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from typing import Any

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.server_clocks import common_offset
from galera_swarm.cli.status.live import StackNow
from galera_swarm.settings import default_tls, release_series, running
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.shape import read_shape
from providers.swarm import docker_releases

#: The key of the database image, of either flavor. Its version comes from the members, not from the tag.
_DATABASE = "database.image"
_PENDING_TLS = "the members do not require TLS of each other yet: run `galera-swarm up` once more"


def upkeep(sections: Mapping[str, Any], now: StackNow, today: date, outputs: Outputs) -> tuple[str, ...]:
    """Return one sentence for each concern, with the setting to change. Empty when all is well.

    sections: the stack's configuration. In the sandbox, the age of the default images is not reported, since
    no newer ones can be built for it.
    """
    config = read_shape(dict(sections)).config
    ours = [(str(service["Image"]), found) for service in now.services if (found := _runs(service, config))]
    # `kept` are the images that the stack still runs although a new stack would get newer ones.
    _, kept = running.kept(config, {product.key: image for image, (product, _) in ours})
    note = running.upgrade_note(kept)
    newest = running.newest_images(config).values() if config.cloud.is_on_this_machine else ()
    spared = [release_series.runs(image) for image in newest]
    releases = [found for _, found in ours if found not in spared]
    old = dict.fromkeys(_concerns(releases, now, today))
    pending = _PENDING_TLS if default_tls.OUTPUT in outputs else ""
    return (*old, *_docker(now, config), *common_offset(now.clocks), *filter(None, (note, pending)))


def _docker(now: StackNow, config: StackConfig) -> Iterator[str]:
    versions = {str(node["Hostname"]): str(node.get("EngineVersion", "")) for node in now.nodes}
    if affected := [name for name, version in versions.items() if docker_releases.loses_names(version)]:
        yield (
            f"Docker on {', '.join(affected)} can lose DNS names of containers after a network outage, until"
            " they restart: upgrade it to 29.8 or newer (docs/how-to/upgrade-docker.md)"
        )
    if now.has_short_node_certificates:
        yield (
            "the swarm's node certificates still last 90 days, so it may not start again after 18 days"
            " without power: run `galera-swarm up` while all nodes are ready"
        )
    if config.network.encrypted and (odd := docker_releases.cut_off_by_encryption(versions)):
        yield (
            f"Docker on {', '.join(odd)} cannot share an encrypted network with the other servers' releases:"
            " upgrade it to 29.2.1 or newer"
        )


def _concerns(
    services: Sequence[tuple[release_series.Product, str]], now: StackNow, today: date
) -> Iterator[str]:
    releases = [found for found in services if found[0].key != _DATABASE]
    for version in {member.version for member in now.members if member.version}:
        flavor = "mariadb" if "MariaDB" in version else "percona-xtradb-cluster"
        releases.append((release_series.PRODUCTS[flavor], version))
    for product, release in releases:
        yield from (f"{product.key}: {text}" for text in release_series.concerns(product, release, today))


def _runs(service: Mapping[str, Any], config: StackConfig) -> tuple[release_series.Product, str] | None:
    """Return the product and release that a service runs. None for services that are not the stack's own."""
    found = release_series.runs(str(service.get("Image")))
    if found is None:
        return None
    key = found[0].key
    called = (
        config.database.cluster_name if key == _DATABASE else running.resource_name(key.partition(".")[0])
    )
    return found if f"{service.get('Name')}-".startswith(f"{called}-") else None
