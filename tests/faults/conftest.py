"""A stack of three servers for all faults, one for each mode, and the table of what was measured."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

from bench import results
from bench.machine import describe_machine, machine
from bench.results import Figure
from galera_swarm.settings.model.etcd import Etcd
from galera_swarm.workstation.terminal.device import PIPE
from galera_swarm.workstation.terminal.layout import lay_out
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.cluster import Cluster
from tests.e2e.conftest import pytest_runtest_makereport  # noqa: F401 - a hook
from tests.e2e.stack import temporary_stack
from tests.faults.overlay import await_direct_links

#: Images beside the database's, and what the stack's config says, for each of the database's modes.
#: A test gets `direct` only if it asks for it.
_MODES: dict[str, tuple[list[str], dict[str, Any]]] = {
    "ordered": ([], {}),
    "homogeneous": ([Etcd().image], {"database__mode": "homogeneous", "etcd__enabled": True}),
    "direct": ([], {"database__writers": "all", "loadBalancer__enabled": False}),
}
#: The measurements of all tests in this run, in every mode.
MEASURED = pytest.StashKey[list[Figure]]()


def pytest_configure(config: pytest.Config) -> None:
    config.stash[MEASURED] = []


@pytest.fixture(scope="session", params=["ordered", "homogeneous"])
def cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Yield three Synced members on the sandbox, in one mode after the other; destroyed at the end."""
    images, settings = _MODES[request.param]
    with (
        sandbox_up(),
        temporary_stack(
            "faults",
            tmp_path_factory.mktemp("faults"),
            servers__hostnamePrefix="faults",
            network__subnet="172.16.104.0/24",
            **settings,
        ) as stack,
    ):
        bring_images(*images)
        stack.up(timeout=1200)
        yield Cluster.of(stack.outputs())


@pytest.fixture(autouse=True)
def whole(cluster: Cluster) -> None:
    """Start each fault with three Synced members, whatever the previous one left behind."""
    cluster.start(*cluster.members)
    cluster.await_synced()
    await_direct_links(cluster)


@pytest.fixture(scope="session")
def ballast(cluster: Cluster) -> None:
    """Add 96 MiB of incompressible data, so that an SST takes some seconds."""
    first = cluster.members[0]
    cluster.ask(first, "CREATE DATABASE IF NOT EXISTS ballast")
    cluster.ask(first, "CREATE OR REPLACE TABLE ballast.blocks (n INT PRIMARY KEY, b LONGBLOB)")
    block = "CONCAT(" + ",".join(["RANDOM_BYTES(1024)"] * 64) + ")"
    for start in range(0, 1536, 64):
        cluster.ask(
            first, f"INSERT INTO ballast.blocks SELECT seq, {block} FROM ballast.seq_{start}_to_{start + 63}"
        )


@pytest.fixture
def measured(request: pytest.FixtureRequest) -> Iterator[list[Figure]]:
    """Provide the list to which this test appends its measurements. They are labelled with the mode."""
    mode = request.node.callspec.params["cluster"]
    found: list[Figure] = []
    yield found
    request.config.stash[MEASURED] += [replace(figure, step=f"{mode}: {figure.step}") for figure in found]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    figures = config.stash.get(MEASURED, [])
    if not figures:
        return
    facts, found = machine(), results.rows(figures)
    file = results.write(results.document(found, facts), "faults")
    lines = lay_out(
        ["", "recovery", results.table(found), describe_machine(facts), f"written to {file}"], PIPE
    )
    terminalreporter.write_line("\n".join(lines))
