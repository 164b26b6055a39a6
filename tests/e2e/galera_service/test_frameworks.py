"""The manual's settings for Django, Rails, PHP and Node, with only their addresses replaced."""

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from bench.database import sysbench
from galera_swarm.cli.operations.connect.details import Details
from galera_swarm.cli.operations.connect.formats import url
from galera_swarm.sandbox.nodes.image_sources import TRIXIE
from galera_swarm.settings.model.database import Database
from tests.e2e.address.driver_programs import needs
from tests.e2e.cloud import ROOT, build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import Members, cut_off, docker

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

IMAGE = "galera-swarm-frameworks"
PROGRAMS = Path(__file__).with_name("frameworks")
MANUAL = (ROOT / "docs" / "how-to" / "connect.md").read_text()
PASSWORD = 'a: "#b" <&> 100€'
QUERY = (
    "SELECT CONCAT_WS(' ', USER(), DATABASE(), IF(variable_value = '', 'plain', 'TLS'))"
    " FROM information_schema.session_status WHERE variable_name = 'Ssl_cipher'\n"
)
#: By the manual's heading: the file for its code, the text before that, and the command.
FRAMEWORKS = {
    "Django": ("settings.py", "", "python3 django_app"),
    "Rails": ("database.yml", "", "ruby rails_app.rb"),
    "PHP": ("database.php", "<?php\n", "php php_app.php"),
    "Node": ("database.mjs", "", "node node_app.mjs"),
}
each_framework = pytest.mark.parametrize("framework", FRAMEWORKS)


@pytest.fixture(scope="module")
def room(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with the programs and their packages, which this machine's clients download."""
    needs("npm")
    sysbench.build(IMAGE, PROGRAMS, TRIXIE)
    made = Path(shutil.copytree(PROGRAMS, tmp_path_factory.mktemp("frameworks") / "app"))
    pip = [sys.executable, "-m", "pip", "-q"]
    for command in (
        ["npm", "install", "--silent", "--ignore-scripts", "--prefix=.", "mariadb@3.5.6"],
        [*pip, "install", "--no-compile", "--target=.", "Django==6.1.4"],
        # With these variables, the download needs no client library on this machine.
        ["env", "MYSQLCLIENT_CFLAGS=-I.", "MYSQLCLIENT_LDFLAGS=-L.", *pip, "download", "mysqlclient==2.3.2"],
    ):
        subprocess.run(command, cwd=made, timeout=600, check=True)
    compile_it = "pip install --no-index --no-build-isolation --target=. mysqlclient-*.tar.gz"
    docker("run", "--rm", f"--volume={made}:/app", "--workdir=/app", IMAGE, "sh", "-c", compile_it)
    return made


@dataclass
class Site:
    """A member behind three load balancers. Its certificate covers the addresses of the first two."""

    balancers: Balancers
    room: Path
    authority: str

    @property
    def addresses(self) -> list[str]:
        return [endpoint.host for endpoint in self.balancers.endpoints]

    def configure(self, framework: str, addresses: Sequence[str], authority: str = "") -> str:
        """Write the manual's code with these three addresses, and return the command that runs it."""
        file, start, command = FRAMEWORKS[framework]
        (code,) = re.findall(rf"(?ms)^### {framework}\n.*?^```\w+\n(.*?)^```", MANUAL)
        code, count = re.subn(r"10\.0\.0\.1([123])", lambda found: addresses[int(found[1]) - 1], code)
        assert count == 3
        (self.room / file).write_text(start + code)
        (self.room / "ca.pem").write_text(authority or self.authority)
        return command

    @contextmanager
    def running(self, *command: str) -> Iterator[subprocess.Popen[str]]:
        network, pipe = self.balancers.members.prefix, subprocess.PIPE
        name = f"{network}-application"
        place = [f"--name={name}", f"--network={network}", f"--volume={self.room}:/app", "--workdir=/app"]
        environment = ["--env=LANG=C.UTF-8", f"--env=DATABASE_PASSWORD={PASSWORD}"]
        words = ["docker", "run", "-i", *place, *environment, IMAGE, *command]
        with subprocess.Popen(words, stdin=pipe, stdout=pipe, stderr=pipe, text=True) as process:
            try:
                yield process
            finally:
                docker("rm", "-f", name)


@pytest.fixture(scope="module")
def site(room: Path, lasting: Members, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    lasting.image = Database().effective_image
    build_image(lasting.image)
    authority = Authority(tmp_path_factory.mktemp("tls"))
    lasting.mounts = [f"{authority.directory}:/etc/galera-swarm/tls:ro"]
    lasting.settings = ["GALERA_TLS_CLIENTS=optional"]
    lasting.start(1, permit="permit-1")
    with closing(Balancers(lasting, lasting.scratch)) as balancers:
        balancers.start(3)
        made = Site(balancers, room, authority.certificate)
        authority.lay("clients.pem", *made.addresses[:2], "127.0.0.1", names=("localhost",))
        lasting.synced(1)
        lasting.sql(1, "CREATE DATABASE shop")
        lasting.sql(1, f"GRANT ALL ON shop.* TO shop IDENTIFIED BY '{PASSWORD}'")
        balancers.agreed()
        yield made


def request(application: subprocess.Popen[str]) -> str:
    """Return the session's user, with the address of its load balancer, its database and its encryption."""
    assert application.stdin
    assert application.stdout
    application.stdin.write(QUERY)
    application.stdin.flush()
    return application.stdout.readline().strip() or application.communicate()[1]


@each_framework
def test_a_running_application_moves_to_the_next_load_balancer(site: Site, framework: str) -> None:
    first, second, _ = site.addresses
    with site.running(*site.configure(framework, site.addresses).split()) as application:
        assert request(application) == f"shop@{first} shop TLS"
        docker("kill", site.balancers.name(1))
        try:
            assert request(application) == f"shop@{second} shop TLS"
        finally:
            docker("start", site.balancers.name(1))
            site.balancers.agreed()


@each_framework
def test_a_silent_and_a_closed_address_are_passed_over(site: Site, framework: str) -> None:
    first, second, _ = site.addresses
    command = site.configure(framework, [first, site.balancers.members.address(1), second])
    with (
        cut_off(site.balancers.name(1), "-p tcp -m multiport --ports 6446"),
        site.running("timeout", "30", *command.split()) as application,
    ):
        assert request(application) == f"shop@{second} shop TLS"


def test_node_survives_a_load_balancer_that_dies_during_the_tls_handshake(site: Site) -> None:
    first, second, _ = site.addresses
    node, program = site.configure("Node", ["127.0.0.1", first, second]).split()
    with site.running("env", f"UPSTREAM={first}", node, "--import=./fake_dying_balancer.mjs", program) as app:
        assert request(app) == f"shop@{first} shop TLS"


@each_framework
@pytest.mark.parametrize("wrong", ["authority", "address"])
def test_a_certificate_that_does_not_fit_is_refused(
    site: Site, tmp_path: Path, framework: str, wrong: str
) -> None:
    if wrong == "authority":
        command = site.configure(framework, [site.addresses[0]] * 3, Authority(tmp_path).certificate)
    else:
        command = site.configure(framework, [site.addresses[2]] * 3)
    with site.running(*command.split()) as application:
        output, errors = application.communicate(QUERY, timeout=60)
    print(errors[-700:])
    assert application.returncode != 0
    assert not output.startswith("shop@")
    assert re.search("certificate|TLS/SSL error|using SSL", output + errors), output + errors


def test_a_driver_reads_the_plain_url(site: Site) -> None:
    printed = url(Details(endpoints=[(site.addresses[0], 6446)], user="shop", database="shop"))
    site.configure("Rails", site.addresses)
    settings = re.sub(
        r"(?s)adapter:.*username: shop", f"url: {printed}", (site.room / "database.yml").read_text()
    )
    (site.room / "database.yml").write_text(settings)
    with site.running("ruby", "rails_app.rb") as application:
        assert request(application) == f"shop@{site.addresses[0]} shop TLS"
