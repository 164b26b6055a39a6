"""A project that `pulumi new` made of a used checkout does not share its secrets."""

from pathlib import Path

import pytest

from galera_swarm.cli.operations.deploy import copied_state
from galera_swarm.workstation.checkout import PROJECT
from galera_swarm.workstation.errors import ToolError


def refuse(tmp_path: Path, template: str | None, ours: str | None, *, has_a_stack: bool) -> None:
    """Check a project that was made from the template, beside a checkout whose passphrase is `hush`."""
    used, project = tmp_path / "used", tmp_path / "project"
    for root, text in ((used, "hush"), (project, ours)):
        (root / ".secrets").mkdir(parents=True)
        if text is not None:
            (root / ".secrets" / "passphrase").write_text(text)
    tag = f"config:\n  pulumi:tags:\n    value:\n      pulumi:template: {template}\n" if template else ""
    (project / "Pulumi.yaml").write_text("name: shop\n" + tag.format(root=tmp_path))
    if has_a_stack:
        state = project / "state" / ".pulumi" / "stacks" / PROJECT / "dev.json"
        state.parent.mkdir(parents=True)
        state.write_text('{"checkpoint": {"latest": {"resources": [{}]}}}')
    copied_state.refuse(project, project / ".secrets" / "passphrase", project / "state")


@pytest.mark.parametrize("template", ["../used", "{root}/used"])
def test_the_secrets_of_another_checkout_are_refused(tmp_path: Path, template: str) -> None:
    with pytest.raises(ToolError, match=f"the state of {tmp_path}/used"):
        refuse(tmp_path, template, "hush", has_a_stack=False)


@pytest.mark.parametrize(
    ("template", "ours", "has_a_stack"),
    [
        ("../used", "our own", False),
        ("../used", None, False),
        ("../used", "hush", True),
        ("https://example.com/galera-swarm", "hush", False),
        (None, "hush", False),
    ],
)
def test_other_projects_are_accepted(
    tmp_path: Path, template: str | None, ours: str | None, has_a_stack: bool
) -> None:
    refuse(tmp_path, template, ours, has_a_stack=has_a_stack)
