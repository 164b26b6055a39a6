"""SSH key rotation: wherever it is killed, every server still accepts the project's key file."""

import subprocess
from pathlib import Path

import pytest

from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.operations.rotation import ssh_key as key_rotation
from galera_swarm.cli.operations.rotation.ssh_key import ADMIT, RETIRE, KeyFiles, public_key_of, rotate
from galera_swarm.workstation.errors import ToolError
from providers.ssh import Login

HOSTS = [
    Host(name=f"db-{n}", login=Login(address=f"10.0.0.{n}", host_key="ssh-ed25519 AAAA"), members={})
    for n in (1, 2, 3)
]


class KilledError(Exception):
    """The run ends here."""


class FakeServers:
    """Servers as sets of authorized keys. The run can be killed at the n-th step, or a server be down."""

    def __init__(self, first: str, *, kill_at: int | None = None, unreachable: str = "") -> None:
        self.keys = {host.name: {first} for host in HOSTS}
        self.acts, self.kill_at, self.unreachable = 0, kill_at, unreachable

    def __call__(self, host: Host, key: Path, script: str, stdin: str) -> None:
        self.act()
        if host.name == self.unreachable or body(public_key_of(key)) not in self.keys[host.name]:
            message = f"{host.name} does not let this key in"
            raise ToolError(message)
        if script == ADMIT:
            self.keys[host.name].add(body(stdin))
        elif script == RETIRE:
            self.keys[host.name].discard(body(stdin))
        self.act()

    def act(self) -> None:
        self.acts += 1
        if self.acts == self.kill_at:
            raise KilledError


def body(public: str) -> str:
    return public.split()[1]


@pytest.fixture
def halves(monkeypatch: pytest.MonkeyPatch) -> None:
    """Treat a key's file as its own public half, since hundreds of real keys would take a minute."""
    made = iter(range(1000))

    def make(path: Path) -> None:
        if not path.exists():
            path.write_text(f"ssh-ed25519 key-{next(made)}")

    monkeypatch.setattr(key_rotation, "public_key_of", Path.read_text)
    monkeypatch.setitem(globals(), "public_key_of", Path.read_text)
    monkeypatch.setattr(key_rotation, "generate", make)


def exchanged(files: KeyFiles, servers: FakeServers) -> None:
    def settle() -> None:
        """Reach every server with the project's key, as Pulumi would."""
        for host in HOSTS:
            servers(host, files.current, "exit 0", "")

    rotate(files, HOSTS, comment="test", settle=settle, run_script=servers)


@pytest.mark.usefixtures("halves")
def test_afterwards_the_servers_take_the_new_key_only(tmp_path: Path) -> None:
    files = KeyFiles(tmp_path / "key")
    files.current.write_text("ssh-ed25519 old")
    servers = FakeServers("old")
    exchanged(files, servers)
    new = body(public_key_of(files.current))
    assert new != "old"
    assert servers.keys == {host.name: {new} for host in HOSTS}
    assert [path.name for path in tmp_path.iterdir()] == ["key"]


@pytest.mark.usefixtures("halves")
def test_a_kill_at_any_step_locks_nobody_out_and_the_next_run_finishes(tmp_path: Path) -> None:
    for kill_at in range(1, 25):
        files = KeyFiles(tmp_path / str(kill_at) / "key")
        files.current.parent.mkdir()
        files.current.write_text("ssh-ed25519 old")
        servers = FakeServers("old", kill_at=kill_at)
        with pytest.raises(KilledError):
            exchanged(files, servers)
        for keys in servers.keys.values():
            assert body(public_key_of(files.current)) in keys
        exchanged(files, servers)
        (left,) = {frozenset(keys) for keys in servers.keys.values()}
        assert left == {body(public_key_of(files.current))}
        assert "old" not in left


@pytest.mark.usefixtures("halves")
def test_a_kill_in_the_middle_of_the_swap_is_recovered(tmp_path: Path) -> None:
    files = KeyFiles(tmp_path / "key")
    for path, word in ((files.current, "old"), (files.previous_key, "old"), (files.next_key, "new")):
        path.write_text(f"ssh-ed25519 {word}")
    servers = FakeServers("old")
    for keys in servers.keys.values():
        keys.add("new")
    exchanged(files, servers)
    assert servers.keys == {host.name: {"new"} for host in HOSTS}
    assert files.current.read_text() == "ssh-ed25519 new"


@pytest.mark.usefixtures("halves")
def test_an_unreachable_server_stops_it_before_the_old_key_is_removed(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    files = KeyFiles(tmp_path / "key")
    files.current.write_text("ssh-ed25519 old")
    servers = FakeServers("old", unreachable="db-2")
    with pytest.raises(ToolError, match="db-2"):
        exchanged(files, servers)
    assert files.current.read_text() == "ssh-ed25519 old"
    assert all("old" in keys for keys in servers.keys.values())
    assert "".join(capsys.readouterr()).strip() == "db-1: added the new SSH key"


@pytest.mark.parametrize(("name", "kind"), [("key.next", "ssh-ed25519 "), ("ssh_rsa.next", "ssh-rsa ")])
def test_a_key_is_generated_once_and_without_a_public_file(tmp_path: Path, name: str, kind: str) -> None:
    path = tmp_path / name
    key_rotation.generate(path)
    first = public_key_of(path)
    key_rotation.generate(path)
    assert public_key_of(path) == first
    assert first.startswith(kind)
    assert path.stat().st_mode & 0o777 == 0o600
    assert [entry.name for entry in tmp_path.iterdir()] == [name]


def test_an_invalid_key_file_is_reported(tmp_path: Path) -> None:
    (tmp_path / "key").write_text("nothing")
    with pytest.raises(ToolError, match="not a usable private SSH key"):
        public_key_of(tmp_path / "key")


@pytest.mark.parametrize(
    "before", ["", "ssh-rsa AAAAold a@b\n", "ssh-rsa AAAAold a@b", "# note\nssh-rsa AAAAold a@b\n\n"]
)
def test_the_scripts_add_and_remove_a_key_and_keep_the_others(tmp_path: Path, before: str) -> None:
    file = tmp_path / ".ssh" / "authorized_keys"
    file.parent.mkdir()
    file.write_text(before)
    others = [line for line in before.splitlines() if line]
    for script, expected in ((ADMIT, [*others, "ssh-ed25519 AAAAnew c"]), (RETIRE, others)):
        for _ in range(2):
            subprocess.run(
                ["sh", "-c", script],
                input="ssh-ed25519 AAAAnew c\n",
                text=True,
                check=True,
                env={"HOME": str(tmp_path), "PATH": "/usr/bin:/bin"},
            )
            assert file.read_text().splitlines() == expected
    assert file.stat().st_mode & 0o777 == 0o600
