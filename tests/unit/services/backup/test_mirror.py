"""The mirror of a directory repository, between two directories behind fake REST servers."""

import hashlib
import json
import os
import shutil
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from galera_swarm.services.backup.backup_agent import health, mirror
from galera_swarm.services.backup.backup_agent.config import Config
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.repository import Repository
from galera_swarm.services.backup.backup_agent.schedule import Note, Notes
from tests import https
from tests.unit.services.backup.fakes import FakeClock

KINDS = ("keys", "data", "index", "snapshots")


class FakeRestServer(BaseHTTPRequestHandler):
    """Answers as restic's REST server does. The server has the `directory`, and a hook `before` a request."""

    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self) -> None:
        server: Any = self.server
        server.before(self.path)
        kind, slash, name = self.path[1:].partition("/")
        found = server.directory / kind / (name[:2] if kind == "data" else "") / name
        if not found.exists():
            self.send_error(404)
            return
        names = [path.name for path in found.rglob("*") if path.is_file()]
        body = json.dumps(names or None).encode() if slash and not name else found.read_bytes()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def put(directory: Path, kind: str, text: str) -> Path:
    name = hashlib.sha256(text.encode()).hexdigest()
    path = directory / kind / (name[:2] if kind == "data" else "") / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def fill(directory: Path, identity: str) -> None:
    (directory / "config").write_text(identity)
    for kind in KINDS:
        put(directory, kind, f"{kind} of {identity}")


def contents(directory: Path) -> set[str]:
    return {path.read_text() for path in directory.rglob("*") if path.is_file() and path.name != "mirror-of"}


def empty(directory: Path) -> None:
    shutil.rmtree(directory)
    directory.mkdir()


@dataclass
class Pair:
    """A repository and its mirror. server: the repository's."""

    config: Config
    server: Any

    @property
    def store(self) -> Path:
        return self.config.store_dir

    @property
    def copy(self) -> Path:
        return self.config.mirror_dir

    def follow(self) -> health.Health:
        mirror.follow(self.config)
        return self.health()

    def health(self) -> health.Health:
        return mirror.health(self.config, Notes(full=Note(at=1)))[0]

    def move(self) -> None:
        self.config.secret("place").write_text("new db-1:/b")


@pytest.fixture
def pair(tmp_path: Path, clock: FakeClock, monkeypatch: pytest.MonkeyPatch) -> Iterator[Pair]:
    """Yield a repository whose mirror is up to date."""
    config = Config(
        **dict.fromkeys(("member", "cluster", "peers", "member_host"), "x"),  # type: ignore[arg-type]
        mirror="db-2:/b",
        secrets_dir=tmp_path,
        spool=tmp_path,
        store_dir=tmp_path / "store",
        mirror_dir=tmp_path / "mirror",
        restic=tmp_path / "restic",
    )
    config.secret("place").write_text("old db-1:/b")
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(used=1 << 30, free=1 << 30))
    monkeypatch.setattr(mirror, "output_of", lambda *_: "")
    with ExitStack() as servers:
        for secret, directory in (("mirror_repository", config.mirror_dir), ("repository", config.store_dir)):
            directory.mkdir()
            server: Any = servers.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), FakeRestServer))
            server.socket = https.serving(tmp_path).wrap_socket(server.socket, server_side=True)
            server.directory, server.before = directory, lambda _: None
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            servers.callback(server.shutdown)
            config.secret(secret).write_text(f"rest:https://backup:secret@127.0.0.1:{server.server_port}/")
            config.secret(f"{secret}_authority").write_text(https.AUTHORITY)
        fill(config.store_dir, "ours")
        made = Pair(config, server)
        assert made.health().state == "late", "there is a backup, but no mirror"
        assert made.follow() == health.Health("mirror", clock.now, "good")
        yield made


def test_a_server_with_another_issuer_gets_no_login(pair: Pair) -> None:
    asked: list[str] = []
    pair.server.before = asked.append
    pair.config.secret("repository_authority").write_text(https.STRANGER)
    assert "certificate verify failed" in pair.follow().trouble
    assert not asked


def test_it_gains_and_loses_the_repositorys_files_except_unfinished_uploads(pair: Pair) -> None:
    for kind in KINDS:
        put(pair.store, kind, f"{kind} of ours").unlink()
        put(pair.store, kind, f"later {kind}")
    wanted = contents(pair.store)
    (pair.store / "index" / f"{'0' * 64}.rest-server-temp1").write_text("half")
    assert (pair.follow().trouble, contents(pair.copy)) == ("", wanted)


def another_repository(pair: Pair) -> None:
    empty(pair.store)
    fill(pair.store, "theirs")


def older_copy(pair: Pair) -> None:
    put(pair.store, "snapshots", "snapshots of ours").unlink()
    put(pair.store, "snapshots", "an old snapshot")
    pair.move()


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (lambda pair: empty(pair.store), "the only copy"),
        (another_repository, "holds another repository"),
        (lambda pair: empty(pair.store / "data"), "has lost its data"),
        (lambda pair: shutil.rmtree(pair.store / "snapshots"), "no directory `snapshots`"),
        (older_copy, "1 snapshots that the repository lacks"),
        (lambda pair: put(pair.store, "data", "new").write_text("rotten"), "is damaged"),
    ],
)
def test_a_bad_repository_changes_nothing_and_fails_the_health(
    pair: Pair, clock: FakeClock, change: Callable[[Pair], object], words: str
) -> None:
    before = contents(pair.copy)
    change(pair)
    clock.now += health.GRACE_LOG
    found = pair.follow()
    assert (contents(pair.copy), found.state) == (before, "late")
    assert words in found.trouble


@pytest.mark.parametrize("step", range(10))
def test_a_prune_at_any_moment_leaves_every_index_with_its_data(pair: Pair, step: int) -> None:
    put(pair.store, "data", "data of more")
    put(pair.store, "index", "index of more")
    requests = iter(range(1000))

    def prune(_: str) -> None:
        indexes = {text for text in contents(pair.copy) if text.startswith("index")}
        assert {text.replace("index", "data") for text in indexes} <= contents(pair.copy)
        if next(requests) == step:
            put(pair.store, "data", "data of both")
            put(pair.store, "index", "index of both")
            for kind in ("index", "data"):
                put(pair.store, kind, f"{kind} of ours").unlink()
                put(pair.store, kind, f"{kind} of more").unlink()

    pair.server.before = prune
    assert pair.follow().trouble == ""
    prune("")
    assert any(text.startswith("index") for text in contents(pair.copy))


def test_a_nearly_full_disk_is_left_to_the_server(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(used=96 << 20, free=4 << 20))
    put(pair.store, "data", "new")
    assert "db-2:/b: less than 5 %" in pair.follow().trouble
    assert "new" not in contents(pair.copy)


def repository_of(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> Repository:
    """Return the repository as its server's agent sees it, without restic. It was last found at `old`."""
    notebook = SimpleNamespace(
        read=lambda: Notes(place=Note(text="old db-1:/b")), claim=lambda _: ExitStack(), write=lambda *_: None
    )
    monkeypatch.setattr(Repository, "open", lambda _: None)
    monkeypatch.setattr("galera_swarm.services.backup.backup_agent.repository.output_of", lambda *_: "")
    return Repository(pair.config, cast("Any", notebook), cast("Any", None))


def test_a_new_server_is_filled_from_the_mirror(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    before, repository = contents(pair.store), repository_of(pair, monkeypatch)
    empty(pair.store)
    with pytest.raises(BackupError, match=r"is its disk mounted.*backup.to.server: db-2"):
        repository.create_directory()
    pair.move()
    assert pair.health().state == "late"
    assert not repository._create("new db-1:/b"), "no empty repository takes its place"
    repository.create_directory()
    assert (contents(pair.store), pair.follow().state) == (before, "good")
    assert os.listdir(pair.store / "locks") == []


def test_no_repository_is_created_while_the_mirror_does_not_answer(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    with ThreadingHTTPServer(("127.0.0.1", 0), FakeRestServer) as closed:
        pair.config.secret("mirror_repository").write_text(
            f"rest:https://a:b@127.0.0.1:{closed.server_port}/"
        )
    with pytest.raises(BackupError, match="does not answer"):
        repository_of(pair, monkeypatch)._create("new db-1:/b")


def test_without_its_own_agent_the_mirror_raises_the_alert(pair: Pair, tmp_path: Path) -> None:
    elsewhere = mirror.health(replace(pair.config, mirror_dir=tmp_path / "absent"), Notes())
    assert 'galera_swarm_backup_late{what="mirror"} 1' in health.metrics(elsewhere)
    assert mirror.health(replace(pair.config, mirror=""), Notes()) == []
