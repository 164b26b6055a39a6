"""A WordPress site as plain containers: replicas and a load balancer beside one member."""

import json
import socket
import subprocess
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import requests

from components.load_balancer.component import programs
from components.load_balancer.config import BalancerPlan, configuration
from components.load_balancer.site import SITE_PORT, SitePlan
from components.wordpress.component import ALIAS, FILES_SERVICE, SERVICE
from components.wordpress.files import ENVIRONMENT, INSIDE, REPLICA_FILES, WEB_ROOT
from galera_swarm.settings.model.wordpress import WordPress
from providers.wordpress.replicas import page_fault
from tests.e2e.cloud import ROOT
from tests.e2e.galera_service.balancers import IMAGE as HAPROXY
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import Members, address_of, docker, eventually

IMAGE = WordPress().image
SCRIPTS = ROOT / "galera_swarm" / "services" / "wordpress"
ORDER = {"title": "Made by a test", "user": "admin", "email": "admin@sandbox.test", "password": "geheim"}


@dataclass
class Site:
    """The replicas have the DNS names of their services, and share the must-use plugins in `plugins`."""

    members: Members
    scratch: Path
    plugins: Path
    address: str = ""
    started: set[str] = field(default_factory=set)

    @property
    def url(self) -> str:
        return f"http://{self.address}:{SITE_PORT}"

    def name(self, service: str) -> str:
        return f"{self.members.prefix}-{service}"

    def start_balancer(self) -> None:
        site = SitePlan(replicas_name=SERVICE, replicas=2, files_name=FILES_SERVICE)
        plan = BalancerPlan(members_name=self.name("peers"), members=1, image=HAPROXY, site=site)
        files = {**programs(plan), "haproxy.cfg": configuration(plan)}
        command = ("haproxy", "-db", "-f", f"{INSIDE}/haproxy.cfg")
        self.run("balancer-1", {f"{INSIDE}/{name}": text for name, text in files.items()}, HAPROXY, *command)
        self.address = address_of(self.name("balancer-1"), self.members.prefix)

    def start(
        self, service: str, *, extra: str = "", files: dict[str, str] | None = None, **facts: str
    ) -> None:
        """Replace a replica. files: further or other files, by their paths. facts: for site.json."""
        site = {"database": "wordpress", "user": "wordpress", "host": f"{self.members.address(1)}:3306"}
        site |= {"url": self.url, "reachesOut": False, "uploads": "db-1", "addresses": [], **facts}
        texts = {path: (SCRIPTS / source).read_text() for source, path, _ in REPLICA_FILES} | {
            f"{INSIDE}/site.json": json.dumps(site),
            "/run/secrets/wordpress_database_password": "a-word",
            "/run/secrets/wordpress_salt": "salt",
            **({"/run/secrets/wordpress_extra_config": f"<?php {extra}"} if extra else {}),
        }
        self.run(
            service,
            texts | (files or {}),
            *(f"--network-alias={service}", f"--network-alias={ALIAS}"),
            *(f"--env={name}={value}" for name, value in ENVIRONMENT.items()),
            f"--volume={self.plugins}:{WEB_ROOT}/wp-content/mu-plugins:ro",
            *(f"--volume={WEB_ROOT}/wp-content/uploads", f"--entrypoint={INSIDE}/start", IMAGE),
        )

    def run(self, service: str, files: dict[str, str], *arguments: str) -> None:
        name, place = self.name(service), Path(tempfile.mkdtemp(dir=self.scratch))
        docker("stop", "--time=60", name, check=False)
        docker("rm", "--volumes", name, check=False)
        for number, text in enumerate(files.values()):
            (place / str(number)).write_text(text)
            (place / str(number)).chmod(0o755)
        mounts = [f"--volume={place}/{number}:{path}:ro" for number, path in enumerate(files)]
        self.started.add(name)
        docker("run", "--detach", "--name", name, "--network", self.members.prefix, *mounts, *arguments)

    def await_apache(self, service: str) -> None:
        check = ("exec", self.name(service), f"{INSIDE}/health")
        eventually(f"Apache in {service}", lambda: " 200 " in docker(*check, check=False))

    def await_serving(self, *services: str) -> None:
        """Wait until the replicas have passed the load balancer's health checks."""
        for service in services:
            self.await_apache(service)
        addresses = [address_of(self.name(service), self.members.prefix) for service in services]
        servers = Balancers(self.members, self.scratch).servers
        eventually(
            "passed health checks",
            lambda: all(
                servers(name).get(address) for name in ("site", "site-files") for address in addresses
            ),
        )

    def install(self, service: str) -> list[str]:
        """Return what the installer did."""
        self.await_apache(service)
        command = [
            "docker",
            "exec",
            "-i",
            "--user=www-data",
            self.name(service),
            "php",
            f"{INSIDE}/install.php",
        ]
        report = subprocess.check_output(command, input=json.dumps(ORDER), text=True, timeout=120)
        return list(json.loads(report.splitlines()[-1])["did"])

    def log(self, service: str) -> str:
        command = ["docker", "logs", self.name(service)]
        return subprocess.check_output(command, stderr=subprocess.STDOUT, text=True)

    def visitor(self) -> requests.Session:
        session = requests.Session()
        session.trust_env = False
        return session

    def get(self, path: str) -> requests.Response:
        with self.visitor() as visitor:
            return visitor.get(self.url + path, timeout=60)

    def fault(self) -> str:
        """Return what `up` and `status` would report."""
        fake_session: Any = SimpleNamespace(
            name="db-1", open_channel=lambda _, port: socket.create_connection((self.address, port))
        )
        return page_fault(fake_session, SITE_PORT)

    def close(self) -> None:
        docker("rm", "--force", "--volumes", *self.started, check=False)
