"""Follows docs/tutorial/mediawiki.md: its code blocks run as they are written. The tests run in order."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

import pymysql
import pytest
from selenium.common.exceptions import WebDriverException

from galera_swarm.workstation.environment import go_caches
from tests.e2e.browser import browser
from tests.e2e.cloud import bring_images, guests, on_node, sandbox, seen_on
from tests.e2e.ledger import ask, endpoints_of
from tests.e2e.stack import ROOT, await_condition
from tests.e2e.wiki import HOST, Editor, Wiki
from tests.e2e.workstation import Workstation

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(2400)]

NAME = "tutorial"
SERVERS = [f"{NAME}-{number}" for number in (1, 2, 3)]
TYPED = "Größer, typed in a browser."
PAGE = (ROOT / "docs/tutorial/mediawiki.md").read_text()
OWN_PROGRAM = """from pathlib import Path
import pulumi
from galera_swarm import deploy, load
deploy(load(pulumi.get_stack(), root=Path.cwd()))
"""


def blocks_by_heading() -> dict[str, list[str]]:
    sections = (section.partition("\n") for section in PAGE.split("\n## ")[1:])
    return {heading: re.findall(r"(?s)```sh\n(.*?)```", text) for heading, _, text in sections}


@dataclass
class Reader:
    """A person with one shell. blocks: those that have not run yet. seconds: what the others took."""

    home: Path
    environment: dict[str, str] = field(repr=False)
    blocks: dict[str, list[str]] = field(default_factory=blocks_by_heading, repr=False)
    editors: list[Editor] = field(default_factory=list)
    seconds: float = 0.0

    @property
    def project(self) -> Path:
        return self.home / "wiki"

    def shell(self, script: str, *, status: int | None = 0) -> str:
        """Return the standard output, and the errors too unless `status` is 0.

        Variables and directory persist.
        """
        state = self.home / "shell"
        state.touch()
        frame = f". {state}; cd \"$PWD\"; trap 'export -p >{state}' EXIT; set -aeo pipefail\n"
        done = subprocess.run(
            ["timeout", "1800", "bash", "-c", frame + script],
            cwd=self.home,
            env=self.environment,
            input="",
            capture_output=True,
            text=True,
            check=False,
        )
        assert status in (None, done.returncode), f"{script}\n{done.stdout}\n{done.stderr}"
        return done.stdout + ("" if status == 0 else done.stderr)

    def follow(self, heading: str) -> str:
        """Run the next code block of a section."""
        begun = time.monotonic()
        output = self.shell(self.blocks[heading].pop(0))
        self.seconds += (seconds := time.monotonic() - begun)
        print(f"{heading}: {seconds:.0f} s")
        return output

    @cached_property
    def outputs(self) -> Any:
        return json.loads(self.shell("galera-swarm output --json --show-secrets"))

    @property
    def addresses(self) -> list[str]:
        return [server["publicIp"] for server in self.outputs["servers"]]

    @property
    def admin_password(self) -> str:
        return (self.project / "app/.secrets/admin-password").read_text().strip()

    @cached_property
    def wiki(self) -> Wiki:
        return Wiki(self.addresses, self.project / "app/site.crt", self.admin_password)

    def on_members(self, statement: str) -> list[list[tuple[Any, ...]]]:
        password = self.outputs["databaseRootPassword"]
        return [ask(member, password, statement) for member in endpoints_of(self.outputs)]

    def editing(self, title: str) -> Editor:
        self.editors.append(Editor(self.wiki, title))
        return self.editors[-1]


def containers(name: str) -> set[str]:
    return {
        container
        for server in SERVERS
        for container in on_node(server, f"docker ps -qf 'name=^{name}'").split()
    }


def share_the_machine(reader: Reader) -> None:
    """Let the project share the tests' sandbox and Go's cache. Nothing else differs from the page."""
    (reader.project / ".sandbox").symlink_to((ROOT / ".sandbox").resolve())
    (reader.project / ".tools").mkdir(exist_ok=True)
    (reader.project / ".tools/go").symlink_to(ROOT / ".tools/go")
    reader.shell(f"galera-swarm config set servers.hostnamePrefix {NAME}")


@pytest.fixture(scope="module")
def reader(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Reader]:
    """Provide a reader who has deployed the database and the wiki."""
    home = tmp_path_factory.mktemp(NAME)
    # The real home directory may hold the settings of pip and Go.
    machine = Workstation(home, "dev", {"HOME": str(Path.home()), **go_caches()})
    command = home / "galera-swarm"
    command.write_text(
        f"#!{sys.executable}\nimport sys\nsys.path.insert(0, {str(ROOT)!r})\n"
        "from galera_swarm.launcher.command_line import main\nsys.exit(main())\n"
    )
    command.chmod(0o755)
    direct = f"{HOST},{os.environ.get('no_proxy') or os.environ.get('NO_PROXY', '')}"
    own = {"PATH": f"{home}:{machine.environment['PATH']}", "STACK": "dev", "no_proxy": direct}
    made = Reader(home, machine.environment | own)
    bring_images("mediawiki:1.43", "caddy:2", timeout=1800)
    # A project's last `down` removes the sandbox, unless that has a plain server.
    keeper = sandbox("plain", "add", f"test-{NAME}", f"--key={machine.key}.pub", "--reinstall")
    assert keeper.returncode == 0, keeper.stderr
    try:
        made.follow("Deploy the database")
        share_the_machine(made)
        for heading in ("Deploy the database", "Deploy the wiki", "Deploy the wiki"):
            made.follow(heading)
        yield made
    finally:
        if guests(f"{NAME}-"):
            print(made.shell("galera-swarm docker stack rm wiki || true; galera-swarm down", status=None))
        (made.project / ".sandbox").unlink(missing_ok=True)  # an interrupted `down` may still be running
        sandbox("plain", "remove", f"test-{NAME}")


def test_every_public_address_serves_https(reader: Reader) -> None:
    assert reader.follow("Edit a page").splitlines() == [f"{address} {HOST}" for address in reader.addresses]
    assert len(reader.addresses) == 3


def test_the_account_is_ordinary_needs_tls_and_its_password_is_hidden(reader: Reader) -> None:
    grants = str(reader.on_members("SHOW GRANTS FOR wiki")[0])
    assert ("REQUIRE SSL" in grants, "ALL PRIVILEGES" in grants) == (True, False)
    password = reader.outputs["databaseUserPasswords"]["wiki@%"]
    assert password not in seen_on(SERVERS[0])
    engines = "SELECT DISTINCT engine FROM information_schema.tables WHERE table_schema = 'wiki'"
    assert reader.on_members(engines) == 3 * [[("InnoDB",)]]


def edit_main_page(profiles: Path, address: str, password: str, retries: int = 2) -> str:
    """Returns the text of the page that follows. The reader has accepted the certificate.

    Chromium aborts requests when another test's container adds a network interface, above all over HTTP/2.
    """
    rules = f"host-resolver-rules=MAP {HOST} {address}, MAP * ~NOTFOUND"
    with browser(profiles / str(retries), rules, "ignore-certificate-errors", "disable-http2") as window:
        try:
            window.open(f"https://{HOST}/index.php?title=Special:UserLogin")
            window.fill("#wpName1", "Admin")
            window.fill("#wpPassword1", password)
            window.press("#wpLoginAttempt", leads_to="#ca-edit a")
            window.press("#ca-edit a", leads_to="#wpSave")
            window.fill("#wpTextbox1", TYPED)
            window.press("#wpSave", leads_to="body.action-view #footer")
            return window.text
        except WebDriverException as exc:
            print(shown := f"{exc.msg}\n{window.text}")
            if not retries or "ERR_NETWORK_CHANGED" not in shown:
                raise
    return edit_main_page(profiles, address, password, retries - 1)


def test_a_page_is_edited_in_a_browser(reader: Reader, tmp_path: Path) -> None:
    assert TYPED in edit_main_page(tmp_path, reader.addresses[1], reader.admin_password)
    assert TYPED in reader.wiki.history("Main Page").values()


def test_no_saved_edit_is_lost_in_a_power_cut_of_the_writers_server(reader: Reader) -> None:
    with reader.editing("Power cut") as editor:
        editor.await_edits()
        reader.follow("Cut the power")
        try:
            editor.await_edits(10)
            dead, manager = reader.shell("echo $server; galera-swarm docker info -f '{{.Name}}'").split()
        finally:
            status = reader.follow("Cut the power")
        editor.await_edits()
    assert manager.partition(".")[0] in set(SERVERS) - {dead}
    assert "wiki_mediawiki" in status
    assert editor.lost() == set()


def test_no_saved_edit_is_lost_in_a_rolling_up(reader: Reader) -> None:
    await_condition("the wiki's containers", lambda: len(containers("wiki_")) == 6, 300, every=3)
    application, members = containers("wiki_"), containers("galera-[0-9][.]")
    with reader.editing("Rolling up") as editor:
        editor.await_edits()
        reader.follow("Change a setting")
        editor.await_edits()
    assert editor.lost() == set()
    assert len(containers("galera-[0-9][.]") - members) == 3
    assert containers("wiki_") == application


def test_a_restore_undoes_a_deletion_and_keeps_every_earlier_edit(reader: Reader) -> None:
    history = reader.wiki.history("Main Page")
    reader.follow("Undo a deletion")
    reader.wiki.change("delete", title="Main Page")
    assert reader.wiki.history("Main Page") == {}
    reader.follow("Undo a deletion")
    assert reader.wiki.history("Main Page") == history != {}
    assert [editor.lost() for editor in reader.editors] == [set(), set()]
    saved = {(number,) for editor in reader.editors for number, _ in editor.saved}
    assert [saved - set(rows) for rows in reader.on_members("SELECT rev_id FROM wiki.revision")] == 3 * [
        set()
    ]


def test_a_new_password_arrives_with_the_next_deploy(reader: Reader) -> None:
    reader.shell("openssl rand -hex 16 | galera-swarm config set 'database.users[0].password' --secret")
    reader.shell("galera-swarm up")
    old, member = reader.outputs["databaseUserPasswords"]["wiki@%"], endpoints_of(reader.outputs)[0]
    with pytest.raises(pymysql.OperationalError, match="Access denied"):
        ask(member, old, "DO 1", user="wiki")
    assert not reader.wiki.answers()
    reader.shell("galera-swarm docker stack deploy -c compose.yaml wiki")
    state = "docker service inspect -f '{{json .UpdateStatus}}' wiki_mediawiki"
    await_condition("the wiki", reader.wiki.answers, 400, every=3)
    await_condition("the last container", lambda: '"completed"' in on_node(SERVERS[0], state), 400, every=3)


def test_restore_works_in_a_users_own_program(reader: Reader, tmp_path: Path) -> None:
    """The program takes over the stack, with the user's own login and passphrase variable."""
    project = reader.project
    runtime = f"{{name: python, options: {{virtualenv: {project}/.venv}}}}"
    (tmp_path / "Pulumi.yaml").write_text(f"name: wiki\nruntime: {runtime}\n")
    (tmp_path / "__main__.py").write_text(OWN_PROGRAM)
    shutil.copy(project / "Pulumi.dev.yaml", tmp_path)
    shutil.copytree(project / ".secrets/dev", tmp_path / ".secrets/dev")
    command = (
        f"PULUMI_HOME={project}/.pulumi-home PULUMI_BACKEND_URL='file://{project}/.pulumi-state?metadata=skip'"
        f" PULUMI_CONFIG_PASSPHRASE_FILE={project}/.secrets/dev-backend-passphrase galera-swarm -C {tmp_path}"
    )
    assert "the quorum is not lost" in reader.shell(f"{command} promote --yes", status=1)
    reader.shell("galera-swarm sql -e 'CREATE DATABASE too_late'")
    reader.shell(f'{command} restore --to "$before" --yes')
    assert reader.on_members("SHOW DATABASES LIKE 'too_late'") == 3 * [[]]
    await_condition("the wiki, whose password is newer than the data", reader.wiki.answers, 120, every=2)


def test_down_names_the_wiki_and_deletes_nothing_until_that_is_removed(reader: Reader) -> None:
    refusal = reader.shell("galera-swarm down", status=1)
    assert "did not deploy: wiki_caddy, wiki_mediawiki." in refusal
    assert "galera-swarm docker --stack dev stack rm wiki" in refusal
    await_condition("the wiki", reader.wiki.answers, 120, every=2)
    reader.follow("Destroy")
    assert guests(f"{NAME}-") == []
    assert not any(reader.blocks.values()), "the page has a code block that no test runs"
    print(f"the tutorial's commands: {reader.seconds:.0f} s")
