"""Servers whose logins have habits, and a workstation behind a proxy.

Every shell greets on both streams, without a final newline, and sets umask 077.
"""

import os
import re
import signal
import subprocess
import time
from collections.abc import Mapping
from dataclasses import dataclass, field

from tests.e2e.cloud import docker
from tests.e2e.stack import ROOT, EngineRun, Stack, await_condition
from tests.fake_proxy import FakeProxy

SHELLS = ("bash", "zsh", "fish")
GREETING = "galera-swarm welcomes you"
_SPELLINGS = (("http_proxy", "https_proxy"), ("HTTP_PROXY", "HTTPS_PROXY"), ("ALL_PROXY",))
#: This machine, the sandbox's networks, and the Docker provider's name for a server.
_NEVER_PROXIED = r"127\.0\.0\.1|localhost|10\.14[01]\.0\.|docker\.example\.com"
_HABITS = f"""
export DEBIAN_FRONTEND=noninteractive
{{ apt-get update && apt-get install -y --no-install-recommends zsh fish; }} 2>&1
shopt -s nullglob
for home in /root /home/*/; do
  mkdir -p "$home/.config/fish"
  for file in .bashrc .zshenv .config/fish/config.fish; do
    echo 'echo {GREETING}; echo {GREETING} >&2; printf 2027; umask 077' >"$home/$file"
  done
done
[ ! -d /home/deploy ] || chown -R deploy /home/deploy
"""


@dataclass(frozen=True)
class Server:
    """container: the one that is this server. user: the stack's login."""

    container: str
    user: str = "root"

    def run(self, script: str) -> str:
        """Return the output of a script, which bypasses SSH."""
        return docker("exec", self.container, "bash", "-ec", script, timeout=600)

    def install_habits(self) -> None:
        self.run(_HABITS)


@dataclass
class Site:
    """A stack, its servers by name, and the proxy that the workstation's variables name."""

    file: Stack
    proxy: FakeProxy
    servers: dict[str, Server] = field(default_factory=dict)
    turn: int = 0

    def rotate_habits(self, turn: int) -> None:
        """Give the first server `SHELLS[turn]` and the others the next ones, and respell the variables."""
        self.turn = turn
        for index, server in enumerate(self.servers.values(), turn):
            server.run(f"usermod --shell /usr/bin/{SHELLS[index % 3]} {server.user}")

    @property
    def _environment(self) -> Mapping[str, str]:
        kept = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        proxies = dict.fromkeys(_SPELLINGS[self.turn], self.proxy.url)
        return {**kept, **proxies, "GALERA_SWARM_BACKEND": "file", "STACK": self.file.name}

    def shell(self, script: str, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Run a script on the workstation."""
        line, begun = ["sh", "-c", script, "sh", *words], time.monotonic()
        done = subprocess.run(
            line, cwd=ROOT, env=self._environment, input=stdin, capture_output=True, text=True, check=False
        )
        print(f"$ {' '.join(words) or script} ({time.monotonic() - begun:.0f} s)\n{done.stderr}{done.stdout}")
        self._assert_unaffected(done.stdout + done.stderr)
        return done

    def _assert_unaffected(self, output: str) -> None:
        assert GREETING not in output
        requests, self.proxy.requests[:] = list(self.proxy.requests), []
        assert not [request for request in requests if re.search(_NEVER_PROXIED, request)]

    def run(self, *words: str, stdin: str = "") -> str:
        """Return the stdout of a command that has to succeed."""
        done = self.shell('exec tools/cli "$@"', *words, stdin=stdin)
        assert done.returncode == 0, f"{words}: {done.stdout}\n{done.stderr}"
        return done.stdout

    def await_output(self, *words: str, text: str) -> None:
        """Repeat a command until it prints `text`, with any exit status."""

        def has_text() -> bool:
            return bool(re.search(text, self.shell('exec tools/cli "$@"', *words).stdout))

        await_condition(f"{text} from {words}", has_text, 300, every=3)

    def interrupt(self, *words: str, after: str) -> str:
        """Return both streams of a command that is ended by Ctrl-C once it has printed `after`."""
        running = EngineRun([str(ROOT / "tools/cli"), *words], dict(self._environment))
        try:
            running.wait_for(after, lambda: running.has_printed(after))
        finally:
            running.kill(signal.SIGINT)
        self._assert_unaffected(output := "\n".join(running.lines))
        return output
