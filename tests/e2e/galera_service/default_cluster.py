"""Three members and a load balancer as plain containers, with today's defaults or with a release's."""

import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.load_balancer import LoadBalancer
from galera_swarm.settings.writers import WRITERS_VARIABLE
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.balancers import PASSWORD, Balancers
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members
from tests.e2e.releases import checkout_of
from tests.member_scripts import program_dir

IMAGE = Database().effective_image
NUMBERS = (1, 2, 3)
DEFAULTS = (*DEFAULT_TIMEOUTS, f"{WRITERS_VARIABLE}=one")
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
    image: str = IMAGE,
    *,
    settings: Sequence[str] = DEFAULTS,
    my_cnf: str = "",
    is_release: bool = False,
    has_tls: bool = False,
) -> Iterator[Balancers]:
    """Yield the load balancer once it has a writer.

    is_release: the members' scripts and settings, and the load balancer's files, are those of RELEASE.
    """
    build_image(image)
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        members = stack.enter_context(closing(Members(scratch, image, settings=settings)))
        balancers = Balancers(members, scratch, reader_balance=LoadBalancer().reader_balance)
        stack.callback(balancers.close)
        if is_release:
            _use_release(balancers, checkout_of(RELEASE, scratch / "release"))
        if has_tls:
            use_tls(members)
        (scratch / "user.cnf").write_text(my_cnf)
        members.bootstrap(*NUMBERS)
        balancers.start(1)
        balancers.await_first_writer()
        yield balancers


def use_tls(members: Members) -> Authority:
    """Give the members certificates and a new stack's TLS settings, from their next start."""
    (directory := members.scratch / "tls").mkdir()
    authority = Authority(directory)
    authority.lay("clients.pem")
    authority.lay("members.pem")
    authority.put("members-authority.pem", authority.certificate)
    members.mounts = [*members.mounts, f"{directory}:/etc/galera-swarm/tls:ro"]
    members.settings = [*members.settings, "GALERA_TLS_CLIENTS=optional", "GALERA_TLS_MEMBERS=required"]
    return authority


def _use_release(balancers: Balancers, checkout: Path) -> None:
    members = balancers.members
    command = [sys.executable, "-c", _DESCRIBE_RELEASE, f"{members.prefix}-peers", PASSWORD]
    environment, balancers.files = json.loads(subprocess.check_output(command, cwd=checkout))
    members.settings = [f"{name}={value}" for name, value in environment.items()]
    members.scripts = dict.fromkeys(NUMBERS, program_dir(checkout / "services" / "galera"))
