"""The preflight's checks of Docker on a server, whether it is installed already or `up` will install it.

group.py calls them in `up` and `doctor`. `facts` are the KEY VALUE lines of components/host/shell/facts.sh,
and `facts.info` is `docker info`, empty if no daemon answers. A "foreign engine" is a daemon that the stack
did not install. `is_new` means that the stack does not use the server yet.
"""

from collections.abc import Iterator, Sequence

from components.preflight.contact import Contact
from galera_swarm.settings import Settings
from providers.server_checks import Finding
from providers.swarm import docker_releases

_OWN_PACKAGES = "install Docker's own packages before the first `up` (docs/how-to/upgrade-docker.md)"
OLDEST_DOCKER = (20, 10)
_DAEMON_KEYS = {
    "dns": "dns",
    "search_domains": "searchDomains",
    "labels": "labels",
    "log_max_size": "logMaxSize",
    "log_max_files": "logMaxFiles",
}


def engine(server: Contact, settings: Settings, *, is_new: bool) -> Iterator[Finding]:
    """Require a Docker daemon that can join a swarm, or that can be installed."""
    name, facts, info = server.name, server.facts, server.facts.info
    if facts.one("engine") in ("snap", "other"):
        problem = "its docker command is a snap, Podman, or a client without a daemon"
        yield Finding(name, "Docker", problem, "replace it with Docker Engine from a deb or rpm package")
    elif not info and facts.has_foreign_engine and is_new:
        yield Finding(name, "Docker", "its daemon does not answer", "start it: `sudo systemctl start docker`")
    yield from _release(server)
    yield from _startup(server) if is_new else ()
    if not info:
        yield from _installation(server)
        return
    if str((info.get("FirewallBackend") or {}).get("Driver")).startswith("nftables"):
        fix = "remove firewall-backend from /etc/docker/daemon.json and restart Docker"
        yield Finding(name, "Docker", "it uses the nftables backend, which Docker refuses in a swarm", fix)
    if facts.one("socket-group") == "root" and server.login.user != "root":
        fix = "give the socket the group docker, or log in as root"
        yield Finding(name, "Docker", "only root may use /var/run/docker.sock", fix)
    if info.get("LiveRestoreEnabled") and is_new:  # later, `status` and `doctor` share a check of it
        fix = "set it to false in /etc/docker/daemon.json and run `sudo systemctl reload docker`"
        yield Finding(name, "Docker", "live-restore is on, which Docker refuses in a swarm", fix)
    if facts.has_foreign_engine and settings.config.servers.existing:
        yield from _daemon_settings(server, settings)


def _startup(server: Contact) -> Iterator[Finding]:
    """Check that Docker starts at boot, and that nothing later switches off the IP forwarding that it
    enables.
    """
    if server.facts.one("at-boot") == "disabled":
        problem, fix = "it is disabled, so it does not start after a reboot", "run `systemctl enable docker`"
        yield Finding(server.name, "Docker", problem, fix, is_warning=True)
    files = ", ".join(server.facts.all("stops-forwarding"))
    fix = f"run `sudo sysctl -w net.ipv4.ip_forward=1`, and set it to 1 in {files or 'your hardening rules'}"
    if server.facts.info and server.facts.one("ip-forward") == "0":
        yield Finding(
            server.name, "kernel", "net.ipv4.ip_forward is 0, so no client reaches a container", fix
        )
    elif files:
        problem = "reloading its sysctl files can switch net.ipv4.ip_forward off, and cut off all clients"
        yield Finding(server.name, "kernel", problem, fix, is_warning=True)


def _release(server: Contact) -> Iterator[Finding]:
    """Check the version of the running daemon, or of the package that `up` would install."""
    name, version, runs = server.name, server.facts.docker_version, bool(server.facts.info)
    release = version if runs else f"`up` would install {version}, which"
    if version and docker_releases.numbers_of(version) < OLDEST_DOCKER:
        fix = "upgrade to 20.10 or newer" if runs else _OWN_PACKAGES
        yield Finding(name, "Docker", f"{release} is too old", fix, is_warning=not runs)
    if docker_releases.loses_names(version):
        problem = f"{release} can lose DNS names of containers for hours after a network outage"
        fix = "upgrade to 29.8 or newer (docs/how-to/upgrade-docker.md)" if runs else _OWN_PACKAGES
        yield Finding(name, "Docker", problem, fix, is_warning=True)


def _installation(server: Contact) -> Iterator[Finding]:
    """Check that Docker can be installed without removing another package."""
    if conflicts := ", ".join(server.facts.all("conflict")):
        problem = f"installing docker.io would remove {conflicts}"
        yield Finding(server.name, "Docker", problem, f"remove that yourself, or {_OWN_PACKAGES}")
    if source := server.facts.one("no-source"):
        problem = f"Docker cannot be installed ({source})"
        yield Finding(server.name, "Docker", problem, "check its package sources, DNS and internet access")


def _daemon_settings(server: Contact, settings: Settings) -> Iterator[Finding]:
    """Report the settings that `up` cannot give to a foreign engine."""
    name, facts, host = server.name, server.facts, settings.host
    by_hand = "set that in /etc/docker/daemon.json there and restart Docker when it suits you"
    if unused := [f"host.{key}" for field, key in _DAEMON_KEYS.items() if field in host.model_fields_set]:
        problem = f"its daemon keeps its own settings, so {', '.join(unused)} will not apply"
        yield Finding(name, "Docker", problem, by_hand, is_warning=True)
    if facts.info.get("LoggingDriver") == "json-file" and not facts.one("logs-rotate"):
        problem = "its daemon does not rotate container logs (log-opts max-size)"
        yield Finding(name, "Docker", problem, by_hand, is_warning=True)
    flags = facts.one("dockerd").replace("--config-file=/etc/docker/daemon.json", "")
    if host.registry_mirrors and ("--registry-mirror" in flags or "--config-file" in flags):
        problem = "its daemon takes mirrors from its command line or another file than daemon.json"
        yield Finding(name, "Docker", problem, "add the mirrors there, and remove host.registryMirrors")


def encryption(servers: Sequence[Contact], settings: Settings) -> Iterator[Finding]:
    """With an encrypted network, require Docker releases with the same IPsec keys, and warn of firewalld."""
    versions = {server.name: server.facts.docker_version for server in servers if server.facts.docker_version}
    for name in docker_releases.cut_off_by_encryption(versions) if settings.network.encrypted else ():
        problem = "its release cannot share an encrypted network with the other servers' releases"
        yield Finding(name, "Docker", problem, "upgrade it to 29.2.1 or newer")
    # The overlay driver adds its iptables rules with the network, and ignores firewalld's signal of a reload.
    for server in servers:
        if settings.network.encrypted and "firewalld" in server.facts.all("firewall"):
            problem = "a reload of firewalld can remove Docker's rules that encrypt the overlay network"
            fix = "reboot the server instead of reloading, or use another firewall"
            yield Finding(server.name, "firewall", problem, fix, is_warning=True)
