"""Measures `up` on three existing servers that have Docker and the database's image.

An existing server is one that the user lists, instead of ordering it from the cloud. Here each is a
container, which `sandbox plain add` creates. `Stage` collects the results of `make bench`: `note` records
one, with its upper limit as `target`.
"""

import json
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from bench.stage import Stage, timed
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import sandbox
from tests.e2e.ledger import endpoints_of, synced
from tests.e2e.stack import Stack, dev_config

NAME = "bench-existing"
SERVERS = tuple(f"{NAME}-{number}" for number in (1, 2, 3))


def existing(stage: Stage) -> None:
    """Measure `up` on existing servers. The ratio needs the step `up` in the same run."""
    with TemporaryDirectory() as directory, _stack(Path(directory)) as stack:
        took = timed(stack.up)
        outputs = stack.outputs()
        assert synced(endpoints_of(outputs), outputs["databaseRootPassword"]), "the members are not Synced"
    stage.note("existing", "three existing servers to three Synced members", took)
    if ordered := [figure.value for figure in stage.figures if figure.step == "up"]:
        stage.note("existing", "relative to the dev stack", took / ordered[-1], unit="×", target=1.0)  # noqa: RUF001


@contextmanager
def _stack(directory: Path) -> Iterator[Stack]:
    """Yield the dev stack's database on servers of its own.

    They are removed, so nothing has to be destroyed.
    """
    key, dev = directory / "key", dev_config()
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    config = {section: dev[section] for section in ("host", "network", "database")}
    config["backup"] = {"enabled": False}  # as in the dev stack
    stack = Stack(name=NAME, config_file=directory / f"Pulumi.{NAME}.yaml", config=config)
    try:
        with ThreadPoolExecutor() as pool:
            stack.set("servers.existing", list(pool.map(lambda name: _server(name, key), SERVERS)))
        stack.run("init")
        yield stack
    finally:
        stack.run("rm", "--yes", "--force", check=False)
        sandbox("plain", "remove", *SERVERS)


def _server(name: str, key: Path) -> dict[str, Any]:
    made = sandbox("plain", "add", name, f"--key={key}.pub", "--docker", "--reinstall")
    assert made.returncode == 0, made.stderr
    layout, image = checkout_layout(), Database().effective_image
    container = layout.container(plain_servers(Docker(), layout)[name].guest_id)
    load = 'docker save "$0" | docker exec --interactive "$1" docker load --quiet'
    subprocess.run(["sh", "-c", load, image, container], check=True, capture_output=True)
    return {**json.loads(made.stdout), "keyFile": str(key)}
