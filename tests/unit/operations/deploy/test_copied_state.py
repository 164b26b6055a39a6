"""A project that `pulumi new` made of a used checkout does not share its secrets."""

from pathlib import Path

import pytest

from operations.deploy import copied_state
from tools.checkout import PROJECT
from tools.errors import ToolError


@pytest.mark.parametrize(
    ("template", "ours", "has_a_stack", "is_refused"),
    [
        ("../used", "hush", False, True),
        ("{root}/used", "hush", False, True),
        ("../used", "our own", False, False),
        ("../used", None, False, False),
        ("../used", "hush", True, False),
        ("https://example.com/galera-swarm", "hush", False, False),
        (None, "hush", False, False),
    ],
)
def test_the_secrets_of_another_checkout_are_refused(
    tmp_path: Path, template: str | None, ours: str | None, has_a_stack: bool, is_refused: bool
) -> None:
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
    places = (project, project / ".secrets" / "passphrase", project / "state")
    if is_refused:
        with pytest.raises(ToolError, match=f"the state of {used}"):
            copied_state.refuse(*places)
    else:
        copied_state.refuse(*places)
