"""The agent of the service `cluster-checks`, as a plain container beside plain members."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from components.cluster_checks import CONFIG, PROGRAM, agent_bundle, agent_config
from galera_swarm.cli.status.checks import ask_checks, newest
from galera_swarm.services.checks.checks_agent.report import Report
from galera_swarm.settings.model.backup import Backup
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.fake_ssh import FakeServer
from tests.e2e.galera_service.members import Members, docker, eventually


@dataclass
class Checks:
    members: Members
    is_hasty: bool

    @property
    def name(self) -> str:
        return f"{self.members.prefix}-checks"

    def start(self) -> None:
        """Start the agent in a new container, as when the swarm has moved it."""
        of = self.members
        build_image(Backup().agent_image)
        docker("rm", "-f", self.name, check=False)
        (of.scratch / "checks").write_text(agent_config(f"{of.prefix}-peers", of.password, None))
        (of.scratch / "checks.sh").write_text(agent_bundle())
        docker(
            *("run", "--detach", f"--name={self.name}", f"--network={of.prefix}", "--memory=512m"),
            *["--env=CHECKS_REST_FACTOR=2"] * self.is_hasty,
            *(f"--volume={of.scratch}/checks:{CONFIG}:ro", f"--volume={of.scratch}/checks.sh:{PROGRAM}:ro"),
            *(f"--label=com.docker.swarm.service.name={self.name}", Backup().agent_image, "bash", PROGRAM),
        )
        eventually("the first comparison", lambda: self.report().schemas.time > 0)

    def report(self) -> Report:
        """Return the agent's report as `status` reads it."""
        return newest([ask_checks(FakeServer(self.members, 1), self.name)])

    def differences(self) -> dict[str, list[str]]:
        report = self.report()
        return {**report.schemas.differences, **report.rows.differences}


@contextmanager
def checked(members: Members, *, is_hasty: bool = True) -> Iterator[Checks]:
    """Run the agent during the block.

    With `is_hasty` it hardly rests between comparisons, which are slow under load.
    """
    checks = Checks(members, is_hasty)
    try:
        checks.start()
        yield checks
    finally:
        print(docker("logs", checks.name, check=False))
        docker("rm", "-f", checks.name, check=False)
