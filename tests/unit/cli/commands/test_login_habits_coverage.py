"""A command either declares that it uses no SSH, or is tested against logins with habits."""

import re

from galera_swarm.cli.commands.tree import COMMANDS
from galera_swarm.workstation.checkout import SOURCE

MODULE = "tests/e2e/test_login_habits.py"


def test_every_command_that_reaches_a_server_is_run() -> None:
    calls = re.findall(
        r'\bsite\.(?:run|await_output|interrupt)\(\s*"([a-z-]+)"', (SOURCE / MODULE).read_text()
    )
    missing = [name for name, command in COMMANDS.items() if command.uses_ssh and name not in calls]
    assert not missing, f"run them in {MODULE}, or set uses_ssh=False if they reach no server"
