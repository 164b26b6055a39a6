"""The sandbox's paths, Docker labels and fixed addresses.

Every Docker object of a sandbox has the label `galera-swarm.sandbox=<id>`. The id is derived from the
checkout's path, so that a sandbox can be found and removed even after its state directory was deleted.
"""

import hashlib
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.workstation.checkout import ROOT

SANDBOX_LABEL = "galera-swarm.sandbox"
CHECKOUT_LABEL = "galera-swarm.checkout"
GUEST_LABEL = "galera-swarm.guest"
NAME_LABEL = "galera-swarm.fqdn"
ROLE_LABEL = "galera-swarm.role"
CONTENT_LABEL = "galera-swarm.image"

PUBLIC_NETWORK = "galera-swarm-public"
PRIVATE_NETWORK = "galera-swarm-private"
PUBLIC_SUBNET = "10.140.0.0/24"
PUBLIC_GATEWAY = "10.140.0.1"
PRIVATE_SUBNET = "10.141.0.0/24"
PRIVATE_GATEWAY = "10.141.0.1"
REGISTRY_ADDRESS = "10.141.0.2"
REGISTRY_PORT = 5000
HTTPS_ADDRESS = "10.141.0.3"

API_HOST = "127.0.0.1"
API_PORT = 18080
API_PATH = "/xmlrpc/v3.1"
API_USERNAME = "sandbox"
API_KEY = "sandbox-key"
"""Not a secret: the API listens only on loopback, and nothing behind it costs money."""


@dataclass(frozen=True)
class Layout:
    """The paths and labels of the sandbox of one checkout."""

    checkout: Path

    @property
    def sandbox_id(self) -> str:
        """Return a 10-digit hash of the checkout's path."""
        return hashlib.sha256(str(self.checkout.resolve()).encode()).hexdigest()[:10]

    @property
    def label(self) -> str:
        """Return the label of this sandbox's Docker objects, as `name=value`."""
        return label_of(self.sandbox_id)

    @property
    def state(self) -> Path:
        """Return the directory of everything that the sandbox writes."""
        return self.checkout / ".sandbox"

    @property
    def database(self) -> Path:
        """Return the SQLite file with the API's records."""
        return self.state / "cloud.sqlite"

    @property
    def disks(self) -> Path:
        """Return the directory with the backing files of the servers' data disks."""
        return self.state / "disks"

    @property
    def halted(self) -> Path:
        """Return the directory with an empty file for each server that was powered off on purpose."""
        return self.state / "halted"

    @property
    def registry_store(self) -> Path:
        """Return the local registry's storage directory."""
        return self.state / "registry"

    @property
    def https(self) -> Path:
        """Return the directory with the local registry's HTTPS key and certificate."""
        return self.state / "registry-https"

    @property
    def https_certificate(self) -> Path:
        return self.https / "certificate.pem"

    @property
    def published(self) -> Path:
        """Return the JSON file that maps each image in the local registry to its Docker id."""
        return self.state / "published.json"

    @property
    def fetched(self) -> Path:
        """Return the file that lists the images that the sandbox has pulled, one per line."""
        return self.state / "fetched-images"

    @property
    def host_report(self) -> Path:
        """Return the file that caches which container options work on this machine (probe.py)."""
        return self.state / "host.json"

    @property
    def slcli_conf(self) -> Path:
        """Return the configuration file for SoftLayer's client `slcli`."""
        return self.state / "slcli.conf"

    @property
    def known_hosts(self) -> Path:
        """Return the file with the servers' SSH host keys, for `python -m galera_swarm.sandbox ssh`."""
        return self.state / "known_hosts"

    @property
    def api_log(self) -> Path:
        """Return the file with the output of the API process."""
        return self.state / "api.log"

    @property
    def api_pid(self) -> Path:
        """Return the file with the process id of the API."""
        return self.state / "api.pid"

    @property
    def lock(self) -> Path:
        """Return the lock file that `up` and `down` hold, so that two of them never run at once."""
        return self.state / "lock"

    def container(self, guest_id: int) -> str:
        """Return the name of a server's container."""
        return f"galera-swarm-{self.sandbox_id}-{guest_id}"

    def image(self, image_id: int) -> str:
        """Return the name of a captured server's image."""
        return f"galera-swarm-{self.sandbox_id}-image:{image_id}"

    @property
    def registry_container(self) -> str:
        """Return the name of the local registry's container."""
        return f"galera-swarm-{self.sandbox_id}-registry"

    @property
    def https_container(self) -> str:
        """Return the name of the container that serves the local registry over HTTPS."""
        return f"galera-swarm-{self.sandbox_id}-registry-https"


def label_of(sandbox_id: str) -> str:
    """Return the label of everything that belongs to the sandbox of that id."""
    return f"{SANDBOX_LABEL}={sandbox_id}"


def checkout_layout() -> Layout:
    """Return the layout of the project that uses this code."""
    return layout_of(ROOT)


def layout_of(checkout: Path) -> Layout:
    """Return the layout that a checkout uses.

    A machine runs one sandbox. A git worktree shares it by linking `.sandbox` to that of the main checkout.
    """
    state = (checkout / ".sandbox").resolve()
    shared = state.name == ".sandbox" and (state.parent / "Pulumi.yaml").exists()
    return Layout(state.parent if shared else checkout)
