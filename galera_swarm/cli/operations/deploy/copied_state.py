"""Stops `up` in a project that `pulumi new PATH` created from a checkout that was already in use.

That command copies ignored files too, so both projects would share a passphrase and a state directory.
"""

import re
from pathlib import Path

from galera_swarm.cli.operations.deploy.recovery import stacks_with_resources
from galera_swarm.workstation.checkout import PASSPHRASE_FILE, ROOT, STATE
from galera_swarm.workstation.errors import ToolError

#: `pulumi new` records the template's path.
_TEMPLATE = re.compile(r"^\s*pulumi:template:\s*(\S.*?)\s*$", re.MULTILINE)


def refuse(root: Path = ROOT, passphrase: Path = PASSPHRASE_FILE, state: Path = STATE) -> None:
    """Raise ToolError while this project has the secrets of the checkout that it was copied from."""
    found = _TEMPLATE.search((root / "Pulumi.yaml").read_text("utf-8-sig"))
    if found is None or not passphrase.exists() or stacks_with_resources(state / ".pulumi"):
        return
    template = (root / found.group(1).strip("'\"")).resolve()
    theirs = template / passphrase.relative_to(root)
    if template != root and theirs.exists() and theirs.read_text() == passphrase.read_text():
        message = f"`pulumi new` has copied the secrets and the state of {template} into this project"
        raise ToolError(message, "rm -r .secrets .pulumi-state .sandbox")
