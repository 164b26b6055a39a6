"""Pulumi's everyday commands on a deployed stack: each works, or its error names the way that does."""

import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.plain_pulumi import file_of, has_user, objects, pulumi, remove, run, sql
from tests.e2e.readme import blocks
from tests.e2e.single import STACK

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200), pytest.mark.usefixtures("stack_with_a_row")]

OTHER = f"{STACK}-other"
UP = ("tools/cli", "up", "--yes", f"--stack={STACK}")
UNCHANGED = "up --yes --skip-preview --expect-no-changes"
#: Commands that succeed one after another, and leave every object as it is.
WORKING = (
    "about",
    "stack --show-urns --show-ids",
    "stack output --json --show-secrets; stack output --shell",
    "stack history --json; stack graph {directory}/graph.dot",
    "stack tag set team storage; stack tag ls; stack tag rm team",
    "stack export --file {directory}/state; stack import --file {directory}/state",
    "config --json; config get --path servers.count",
    "config set-all --path --plaintext servers.count=1 --plaintext database.bufferPoolMb=128",
    f"config cp --dest {OTHER}",
    f"config refresh --force; {UNCHANGED}",
    "cancel --yes",
    "preview --diff --expect-no-changes",
    "preview --refresh --run-program --expect-no-changes",
    "refresh --preview-only --expect-no-changes",
    "refresh --yes --skip-preview --expect-no-changes --clear-pending-creates",
    "refresh --yes --skip-preview --expect-no-changes --run-program",
    "refresh --yes --skip-preview --expect-no-changes --target {user}",
    f"{UNCHANGED} --refresh --parallel 1 --continue-on-error",
    f"{UNCHANGED} --exclude {{user}}",
    "destroy --preview-only",
    "state repair --yes",
    f"state protect --yes {{user}}; state unprotect --yes --all; {UNCHANGED}",
)
#: An edit of the state, and what the error of the next `up` says. The error's command leads back.
REFUSED = (
    ("state taint --yes {user}", "forced replacement"),
    ("state rename --yes {database} renamed", "would delete what is in use"),
    ("state delete --yes --target-dependents {anchor}", "already exists"),
    ("stack rm --yes --force --preserve-config", "recover-state"),
)


@pytest.fixture(scope="module")
def stack_with_a_row() -> Iterator[None]:
    try:
        sql(STACK, "CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 7 AS id")
        file_of(OTHER).write_text("config: {}\n")
        pulumi(OTHER, "stack", "init", "--no-select")
        yield
    finally:
        remove(OTHER)


def run_all(commands: str, directory: Path) -> None:
    urns = [urn for urn, _ in objects(STACK)]
    endings = {
        "user": ":DatabaseUser::",
        "database": ":Database::",
        "member": "service:Service::galera-1",
        "anchor": "service:Service::network-anchor",
    }
    values = {name: next(urn for urn in urns if ending in urn) for name, ending in endings.items()}
    for command in commands.split(";"):
        pulumi(STACK, *(word.format(directory=directory, **values) for word in command.split()))


def assert_data_and_user_are_there() -> None:
    assert sql(STACK, "SELECT id FROM demo.kept") == [(7,)]
    assert has_user(STACK)


@pytest.mark.parametrize("commands", WORKING)
def test_a_command_works_and_changes_nothing(commands: str, tmp_path: Path) -> None:
    before = objects(STACK)
    run_all(commands, tmp_path)
    assert objects(STACK) == before


def test_the_manuals_drift_check_is_quiet_until_a_grant_by_hand() -> None:
    (line,) = (line for block in blocks("docs/how-to/pulumi.md") for line in block if "--expect-no" in line)
    check = line.replace("prod", STACK).split()
    state = pulumi(STACK, "stack", "export")
    run(*check)
    sql(STACK, "GRANT SELECT ON elsewhere.* TO demo")
    try:
        assert "sql-demo-any" in run(*check, fails=True)
        assert "sql-demo-any" in pulumi(STACK, "refresh", "--preview-only", "--expect-no-changes", fails=True)
    finally:
        sql(STACK, "REVOKE SELECT ON elsewhere.* FROM demo")
    assert pulumi(STACK, "stack", "export") == state


def test_a_database_that_was_deleted_from_the_state_is_adopted_again(tmp_path: Path) -> None:
    before = objects(STACK)
    run_all("state delete --yes --target-dependents {database}; up --yes --skip-preview", tmp_path)
    assert objects(STACK) == before
    assert_data_and_user_are_there()


def test_an_export_undoes_an_edit_that_a_failed_run_has_copied_to_the_servers(tmp_path: Path) -> None:
    before = objects(STACK)
    run_all("stack export --file {directory}/old; state delete --yes --target-dependents {member}", tmp_path)
    assert f"GALERA_SWARM_NEW_STATE={STACK} galera-swarm up" in run(*UP, fails=True)
    pulumi(STACK, "stack", "import", "--file", str(tmp_path / "old"))
    run(*UP, GALERA_SWARM_NEW_STATE=STACK)
    assert objects(STACK) == before
    assert_data_and_user_are_there()


@pytest.mark.parametrize(("edit", "cause"), REFUSED)
def test_the_error_after_an_edit_of_the_state_names_the_way_back(
    edit: str, cause: str, tmp_path: Path
) -> None:
    """The `up` that ends the previous test has stored the state's copy."""
    before = dict(objects(STACK)).keys()
    run_all(edit, tmp_path)
    error = run(*UP, fails=True)
    assert cause in error
    advice = re.search(r"(pulumi state|galera-swarm (docker|recover-state)) [^`\n]*", error)
    assert advice, error
    program, *words = shlex.split(advice[0])
    start = ("tools/run", "pulumi") if program == "pulumi" else ("tools/cli",)
    run(*start, *words, *([] if "docker" in words else ["--yes"]), STACK=STACK)
    run(*UP)
    assert dict(objects(STACK)).keys() == before
    assert_data_and_user_are_there()
