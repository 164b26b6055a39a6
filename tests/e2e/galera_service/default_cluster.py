"""Members and a load balancer as plain containers, with the defaults of a new stack or of a release.

Today's are one writer, tolerant failure detection and TLS. As in the sandbox, there is no binary log.
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from pathlib import Path

from components.galera.timeouts import galera_environment
from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.load_balancer import LoadBalancer
from galera_swarm.settings.writers import WRITERS_VARIABLE
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.balancers import PASSWORD, Balancers
from tests.e2e.galera_service.members import Members
from tests.e2e.releases import checkout_of
from tests.member_scripts import program_dir

DEFAULTS = Database()
IMAGE = DEFAULTS.effective_image
NUMBERS = (1, 2, 3)
_TLS = ("GALERA_TLS_CLIENTS=optional", "GALERA_TLS_MEMBERS=required")
#: As in the dev stack, and MariaDB's own default.
_BUFFER_POOL = "[mysqld]\ninnodb_buffer_pool_size=128M\n"
#: 0.7.0, the last release in which every member accepts writes by default.
RELEASE = "10775433"
#: Runs in the release's checkout, and prints the members' settings and the load balancer's files.
_DESCRIBE_RELEASE = """
import json, sys
from components.galera.timeouts import galera_environment
from components.load_balancer.component import programs
from components.load_balancer.config import BalancerPlan, configuration, statistics_page
from settings.model.database import Database
from settings.model.load_balancer import LoadBalancer

peers, password = sys.argv[1:]
database, balancer = Database(), LoadBalancer()
plan = BalancerPlan(
    members_name=peers,
    members=3,
    image=balancer.image,
    reader_balance=balancer.reader_balance,
    tolerant=database.failure_detection != "fast",
)
files = {**programs(plan), "haproxy.cfg": configuration(plan) + statistics_page(password)}
print(json.dumps([galera_environment(database, wan=False), files]))
"""


@contextmanager
def default_cluster(
    database: Database = DEFAULTS,
    *,
    settings: Sequence[str] = (),
    my_cnf: str = "",
    has_tls: bool = True,
    is_release: bool = False,
    room: Path | None = None,
) -> Iterator[Balancers]:
    """Yield the load balancer of three `default_members`, once it has a writer.

    is_release: the members' scripts and settings, and the load balancer's files, are those of RELEASE.
    """
    with default_members(database, settings=settings, my_cnf=my_cnf, has_tls=has_tls, room=room) as members:
        files = _use_release(members) if is_release else {}
        members.bootstrap(*NUMBERS)
        with balanced(members, files) as balancers:
            yield balancers


@contextmanager
def default_members(
    database: Database = DEFAULTS,
    *,
    settings: Sequence[str] = (),
    my_cnf: str = "",
    has_tls: bool = True,
    room: Path | None = None,
) -> Iterator[Members]:
    """Yield members of which none runs yet.

    database: chooses the image, the failure detection and the query statistics.
    settings: further variables. my_cnf: further server options. room: holds the temporary directory.
    """
    environment = database.environment() | galera_environment(database, wan=False) | {WRITERS_VARIABLE: "one"}
    build_image(image := database.effective_image)
    with tempfile.TemporaryDirectory(dir=room) as scratch, closing(Members(Path(scratch), image)) as members:
        members.settings = [*map("=".join, environment.items()), *settings]
        (members.scratch / "user.cnf").write_text(_BUFFER_POOL + my_cnf)
        if has_tls:
            _use_tls(members)
        yield members


@contextmanager
def balanced(members: Members, files: Mapping[str, str] | None = None) -> Iterator[Balancers]:
    """Yield a load balancer once the first member is its writer. files: a release's, in place of today's."""
    balance = LoadBalancer().reader_balance
    with closing(Balancers(members, members.scratch, reader_balance=balance, files=files or {})) as balancers:
        balancers.start(1)
        balancers.await_first_writer()
        yield balancers


def authority_of(members: Members) -> str:
    """Return the CA certificate that verifies these members."""
    return (members.scratch / "tls" / "members-authority.pem").read_text()


def _use_tls(members: Members) -> None:
    (directory := members.scratch / "tls").mkdir()
    authority = Authority(directory)
    authority.lay("clients.pem")
    authority.lay("members.pem")
    authority.put("members-authority.pem", authority.certificate)
    members.mounts = [f"{directory}:/etc/galera-swarm/tls:ro"]
    members.settings = [*members.settings, *_TLS]


def _use_release(members: Members) -> dict[str, str]:
    """Give the members the release's scripts and settings, and return its load balancer's files."""
    checkout = checkout_of(RELEASE, members.scratch / "release")
    command = [sys.executable, "-c", _DESCRIBE_RELEASE, f"{members.prefix}-peers", PASSWORD]
    environment, files = json.loads(subprocess.check_output(command, cwd=checkout))
    members.settings = [*map("=".join, environment.items()), *filter(_TLS.__contains__, members.settings)]
    members.scripts = dict.fromkeys(NUMBERS, program_dir(checkout / "services" / "galera"))
    return dict(files)
