"""Existing servers whose logins have habits, from a workstation behind a proxy. The tests run in order.

Each server gets each shell in turn, since the Docker provider and several commands use only the first one.
Every shell greets on both streams, without a final newline, and sets umask 077.
"""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest

from sandbox.nodes.docker_cli import Docker
from sandbox.nodes.layout import checkout_layout
from sandbox.nodes.plain import plain_servers
from tests.e2e.cloud import docker, sandbox
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config
from tests.fake_proxy import FakeProxy, refusing_proxy

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1500)]

NAME = "test-habits"
USERS = {"db-1": "root", "db-2": "deploy", "db-3": "root"}
SHELLS = ("bash", "zsh", "fish")
GREETING = "galera-swarm welcomes you"
HABITS = f"""
export DEBIAN_FRONTEND=noninteractive
{{ apt-get update && apt-get install -y --no-install-recommends zsh fish; }} 2>&1
for home in /root /home/*/; do
  mkdir -p "$home/.config/fish"
  for file in .bashrc .zshenv .config/fish/config.fish; do
    echo 'echo {GREETING}; echo {GREETING} >&2; printf 2027; umask 077' >"$home/$file"
  done
done
[ ! -d /home/deploy ] || chown -R deploy /home/deploy
"""


def on(server: str, script: str) -> None:
    layout = checkout_layout()
    container = layout.container(plain_servers(Docker(), layout)[f"{NAME}-{server}"].guest_id)
    docker("exec", container, "bash", "-ec", f"shopt -s nullglob; {script}", timeout=600)


def assign_shells(turn: int) -> None:
    for index, (server, user) in enumerate(USERS.items(), turn):
        on(server, f"usermod --shell /usr/bin/{SHELLS[index % 3]} {user}")


@dataclass
class Site:
    """The stack, and the proxy that the workstation's variables name. spelling: of those variables."""

    file: Stack
    proxy: FakeProxy
    spelling: tuple[str, ...] = ("http_proxy", "https_proxy")

    def shell(self, script: str, *words: str, stdin: str = "", may_fail: bool = False) -> str:
        """Return the stdout of a script, which must show no greeting."""
        kept = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        ours = {"GALERA_SWARM_BACKEND": "file", "STACK": NAME, **dict.fromkeys(self.spelling, self.proxy.url)}
        line = ["sh", "-c", script, "sh", *words]
        done = subprocess.run(
            line, cwd=ROOT, env=kept | ours, input=stdin, capture_output=True, text=True, check=False
        )
        assert may_fail or done.returncode == 0, f"{script} {words}: {done.stdout}\n{done.stderr}"
        assert GREETING not in done.stdout + done.stderr
        return done.stdout

    def run(self, *words: str, stdin: str = "") -> str:
        return self.shell('exec tools/cli "$@"', *words, stdin=stdin)

    def is_healthy(self) -> bool:
        """Return whether `status` passes. A busy machine may miss a check's timeout."""
        report = self.shell("tools/cli status && echo passed", may_fail=True)
        print(report)
        return report.endswith("passed\n")


@pytest.fixture(scope="module")
def site(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    key = tmp_path_factory.mktemp("keys") / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    config = {section: dev_config()[section] for section in ("host", "database")}
    file = Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml", config | {"backup": {"enabled": True}})

    def add(server: str) -> dict[str, str]:
        user = [f"--user={USERS[server]}"] * (USERS[server] != "root")
        done = sandbox("plain", "add", f"{NAME}-{server}", f"--key={key}.pub", "--reinstall", *user)
        assert done.returncode == 0, done.stderr
        on(server, HABITS)
        return {**json.loads(done.stdout), "name": server, "keyFile": str(key)}

    try:
        with ThreadPoolExecutor() as pool:
            file.set("servers.existing", list(pool.map(add, USERS)))
        with refusing_proxy() as proxy:
            yield Site(file, proxy)
    finally:
        forget = file.command("rm", "--yes", "--force")
        environment = {**os.environ, "GALERA_SWARM_BACKEND": "file"}
        subprocess.run(forget, cwd=ROOT, env=environment, capture_output=True, check=False)
        file.config_file.unlink(missing_ok=True)
        sandbox("plain", "remove", *(f"{NAME}-{server}" for server in USERS))


def test_up(site: Site) -> None:
    assign_shells(0)
    assert "3 of 3 members Synced" in site.run("up")
    site.run("sql", "-e", "CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 7 AS id")
    site.run("backup")


@pytest.mark.parametrize("turn", [1, 2, 0], ids=lambda turn: f"{SHELLS[turn]} first")
def test_the_daily_commands(site: Site, turn: int) -> None:
    assign_shells(turn)
    site.spelling = (("http_proxy", "https_proxy"), ("HTTP_PROXY", "HTTPS_PROXY"), ("ALL_PROXY",))[turn]
    await_condition("a healthy status", site.is_healthy, 300)
    assert "no problems" in site.run("doctor")
    assert site.run("sql", "-N", stdin="SELECT id FROM demo.kept") == "7\n"
    assert site.run("logs", "galera-1").startswith("--- container ")
    assert site.run("ssh", "db-2", "echo $EUID 'a\\\\b!'; cat", stdin="it's\n") == "0 a\\\\b!\nit's\n"
    assert site.run("docker", "node", "ls", "--format", "{{.Status}}") == 3 * "Ready\n"
    site.run("backups")


@pytest.mark.parametrize("turn", [1, 2], ids=lambda turn: f"{SHELLS[turn]} first")
def test_plain_pulumi_reads_through_the_docker_provider(site: Site, turn: int) -> None:
    assign_shells(turn)
    site.spelling = (("HTTP_PROXY", "HTTPS_PROXY"), ("http_proxy", "https_proxy"))[turn - 1]
    preview = 'pulumi preview --stack "$STACK" --refresh --expect-no-changes --parallel 8 --non-interactive'
    site.shell(f'eval "$(tools/env)" && {preview}')


def test_the_other_commands_and_down(site: Site, tmp_path: Path) -> None:
    site.run("restore", "--table=demo.kept", "--into=restored")
    assert site.run("sql", "-Ne", "SELECT id FROM restored.kept") == "7\n"
    site.run("check-consistency")
    site.run("report", f"--file={tmp_path}/report.tar.gz")
    site.run("down", "--yes")
    on("db-1", "! command -v dockerd")
    assert not re.search(r"127\.0\.0\.1|localhost|docker\.example\.com", str(site.proxy.requests))
