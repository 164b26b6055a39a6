"""Pulumi's published language host ends the program at the first Ctrl-C, and with it our SSH agent.

The language host that setup builds does not, so the test ends the program itself.
"""

import json
import os
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from tests.e2e.cloud import bring_images, sandbox
from tests.e2e.full_stack import images_of
from tests.e2e.ledger import ask, endpoints_of
from tests.e2e.stack import Stack, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

NAME = "test-ended-program"


def programs_below(pid: int) -> list[int]:
    found = []
    for children in Path(f"/proc/{pid}/task").glob("*/children"):
        with suppress(OSError):
            for child in map(int, children.read_text().split()):
                is_program = b"pulumi-language-python-exec" in Path(f"/proc/{child}/cmdline").read_bytes()
                found += [child] if is_program else programs_below(child)
    return found


@pytest.mark.usefixtures("running_sandbox")
def test_the_next_up_finishes_the_preparation_of_an_existing_server(tmp_path: Path) -> None:
    key = tmp_path / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    config = {section: dev_config()[section] for section in ("host", "database")} | {
        "backup": {"enabled": False}
    }
    stack = Stack(NAME, tmp_path / f"Pulumi.{NAME}.yaml", config)
    bring_images(*images_of(dev_config()), timeout=900)
    try:
        added = json.loads(sandbox("plain", "add", NAME, f"--key={key}.pub", "--reinstall").stdout)
        addresses = {name: added[name] for name in ("host", "privateIp")}
        stack.set("servers.existing", [{"name": "db-1", "keyFile": str(key), **addresses}])
        stack.run("init")
        run = stack.start("up", "--yes", "--skip-preview")
        run.wait_for("host preparation", lambda: run.has_printed("-preparation", "packages"))
        (program,) = programs_below(run.process.pid)
        run.process.send_signal(signal.SIGINT)
        os.kill(program, signal.SIGKILL)
        assert run.process.wait(timeout=400) != 0

        stack.up()
        outputs = stack.outputs()
        state = "SHOW STATUS LIKE 'wsrep_local_state_comment'"
        assert ask(endpoints_of(outputs)[0], outputs["databaseRootPassword"], state)[0][1] == "Synced"
        assert stack.changes() == {}
    finally:
        stack.run("rm", "--yes", "--force", check=False)
        sandbox("plain", "remove", NAME)
