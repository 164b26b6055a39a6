"""The commands `sandbox up` and `sandbox down`, which start and remove a local imitation of SoftLayer.

The sandbox is an API process, an image registry, two networks, and containers that act as servers. `Layout`
has the paths and Docker labels of one checkout's sandbox.
"""

import fcntl
import shutil
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

from galera_swarm.sandbox.api.offers import resolve_system
from galera_swarm.sandbox.cli import serving
from galera_swarm.sandbox.nodes import https_registry
from galera_swarm.sandbox.nodes.disks import Disks
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.docker_driver import DockerDriver
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.host_facts import gather, problems
from galera_swarm.sandbox.nodes.image_sources import REGISTRY, RELEASES, has_source, sources_of
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import (
    API_KEY,
    API_USERNAME,
    CHECKOUT_LABEL,
    SANDBOX_LABEL,
    Layout,
    checkout_layout,
    label_of,
)
from galera_swarm.sandbox.nodes.networks import ensure_networks, remove_networks
from galera_swarm.sandbox.nodes.probe import choose_profile
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.sandbox.nodes.registry import Registry, is_servable, short_name

CLIENT_TIMEOUT_SECONDS = 60


def up(options: SimpleNamespace) -> int:
    """Start whatever is missing: networks, images, registry, existing servers, and the API."""
    layout, docker, progress = checkout_layout(), Docker(), Progress()
    facts = gather(docker)
    found = problems(facts)
    if found:
        for problem in found:
            print(f"sandbox: {problem}", file=sys.stderr)
        return 1
    with exclusive(layout, progress):
        ensure_networks(docker, layout)
        images, registry = Images(docker, layout, progress), Registry(docker, layout)
        node, services = make_images(options, images, registry, progress)
        profile, _ = choose_profile(docker, layout, facts, node)
        registry.ensure(REGISTRY.tag)
        https_registry.ensure(docker, layout, REGISTRY.tag)
        for image in services:
            if registry.publish(image):
                progress.show(f"published {image} in the local registry")
        back = DockerDriver(layout, profile, images.node, docker).recover()
        if back:
            progress.show(f"restarted the servers that were down: {len(back)}")
        serving.ensure_running(layout, options.provision_seconds, progress)
        _write_slcli_conf(layout)
        progress.show(
            f"the sandbox is up: {serving.ENDPOINT}; SLCLI_CONFIG=.sandbox/slcli.conf slcli vs list"
        )
    return 0


def make_images(
    options: SimpleNamespace, images: Images, registry: Registry, progress: Progress
) -> tuple[str, list[str]]:
    """Pull or build all images. Returns a server image's name, and the images for the registry to serve.

    Third-party images are fetched first, so that a missing one fails before minutes of building.
    """
    names, published = [short_name(name) for name in options.image], registry.published()
    third_party = [name for name in names if is_servable(name) and not has_source(name)]
    # An image that was published from this machine may have been rebuilt or pulled again since.
    fetched = [
        images.fetch(name)
        for name in third_party
        if not registry.serves(name) or (name in published and images.has(name))
    ]
    systems = [resolve_system(code) or code for code in options.os]
    for code in sorted(set(systems) - {release.os_code for release in RELEASES}):
        progress.show(f"there are no servers with {code} here: an order of it gets Debian 12")
    nodes, services = images.nodes(systems), sources_of(names, published)
    # Two at a time, so that the bases of two Debian releases are built in parallel.
    with ThreadPoolExecutor(max_workers=2) as pool:
        list(pool.map(images.ensure, (*nodes, *services, REGISTRY)))
    return nodes[0].tag, [source.tag for source in services] + fetched


def down(options: SimpleNamespace) -> int:
    """Remove everything that carries this sandbox's label, and its files; the images only when asked to.

    With `--others` the sandboxes of all other checkouts instead, running or left behind.
    """
    layout, docker, progress = checkout_layout(), Docker(), Progress()
    if options.others:
        return _down_others(docker, layout, progress)
    with exclusive(layout, progress):
        _remove(docker, layout, progress)
        if options.images:
            for name in Images(docker, layout, progress).remove():
                progress.show(f"removed the image {name}")
            shutil.rmtree(layout.state)
        else:
            progress.show(
                "kept the images and the registry's data for the next up ('down --images' removes them)"
            )
    return 0


def _down_others(docker: Docker, layout: Layout, progress: Progress) -> int:
    found = {name: path for name, path in sandboxes(docker).items() if name != layout.sandbox_id}
    left = serving.elsewhere(layout)
    for pid, served in left.items():
        progress.show(f"stopping the API of {served}")
        serving.end(pid)
    for name, checkout in sorted(found.items()):
        progress.show(f"removing the sandbox of {checkout or name}")
        if checkout and checkout.is_dir():
            _remove(docker, Layout(checkout), progress)
        else:
            disks = Disks(Layout(checkout).disks) if checkout else None
            _remove_objects(docker, label_of(name), progress, disks=disks)
    if not found and not left:
        progress.show("no other checkout has a sandbox on this machine")
    return 0


def sandboxes(docker: Docker) -> dict[str, Path | None]:
    """Return the id of each sandbox with Docker objects on this machine, and its checkout if known."""
    found: dict[str, Path | None] = {}
    shown = f'--format={{{{.Label "{SANDBOX_LABEL}"}}}}\t{{{{.Label "{CHECKOUT_LABEL}"}}}}'
    for listing in (("ps", "--all"), ("volume", "ls"), ("network", "ls")):
        wanted = f"--filter=label={SANDBOX_LABEL}"
        for line in docker.listed(*listing, shown, wanted, purpose="list what sandboxes hold"):
            name, _, checkout = line.partition("\t")
            found[name] = Path(checkout) if checkout else found.get(name)
    return found


def _remove(docker: Docker, layout: Layout, progress: Progress) -> None:
    """Remove one checkout's sandbox, except its images and the registry's data."""
    if serving.stop(layout):
        progress.show("stopped the API")
    _remove_objects(docker, layout.label, progress, disks=Disks(layout.disks))
    for path in (layout.slcli_conf, layout.known_hosts, layout.host_report):
        path.unlink(missing_ok=True)
    for path in layout.state.glob(f"{layout.database.name}*"):
        path.unlink()
    for directory in (layout.disks, layout.halted, layout.https):
        shutil.rmtree(directory, ignore_errors=True)


def _remove_objects(docker: Docker, label: str, progress: Progress, disks: Disks | None = None) -> None:
    removed = _remove_labelled(docker, label, "containers", ["ps", "--all"], ["rm", "--force", "--volumes"])
    if disks:
        disks.remove_all()
    remove_networks(docker, label)
    _remove_labelled(docker, label, "volumes", ["volume", "ls"], ["volume", "rm"])
    # Only images captured from servers have the label. Others are shared by all sandboxes.
    _remove_labelled(docker, label, "images", ["image", "ls"], ["rmi", "--force"])
    progress.show(f"removed {removed} containers with their disks, and the networks")


@contextmanager
def exclusive(layout: Layout, progress: Progress) -> Iterator[None]:
    """Hold the sandbox's lock; a second `up` or `down` waits for the first."""
    layout.state.mkdir(parents=True, exist_ok=True)
    with layout.lock.open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            progress.show("waiting for another 'up' or 'down' to finish")
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _remove_labelled(docker: Docker, label: str, what: str, listing: list[str], removal: list[str]) -> int:
    """Remove the labelled objects with the Docker commands `listing` and `removal`; return their number."""
    names = docker.listed(
        *listing, "--quiet", f"--filter=label={label}", purpose=f"list the sandbox's {what}"
    )
    if names:
        docker.run(*removal, *names, purpose=f"remove the sandbox's {what}", timeout_seconds=300.0)
    return len(names)


def _write_slcli_conf(layout: Layout) -> None:
    if not serving.running(layout):
        message = f"The API exited right after it started; see {layout.api_log}."
        raise HostError(message)
    layout.slcli_conf.write_text(
        "[softlayer]\n"
        f"username = {API_USERNAME}\n"
        f"api_key = {API_KEY}\n"
        f"endpoint_url = {serving.ENDPOINT}\n"
        f"timeout = {CLIENT_TIMEOUT_SECONDS}\n"
    )
    layout.slcli_conf.chmod(0o600)
