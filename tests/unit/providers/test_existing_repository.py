"""`down --delete-data` deletes a backup repository on an existing server, here a temporary directory."""

import contextlib
import subprocess
from pathlib import Path

import pytest

from providers.existing import server_provider
from providers.ssh import Completed, Session, UnreachableError

PROPS = {"name": "db-1", "ssh": {"host": "db-1", "privateKey": ""}}


class FakeServer(Session):
    def __init__(self) -> None:
        self.name = "db-1"

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        done = subprocess.run(["bash", "-c", command], capture_output=True, text=True, check=False)
        return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)


@pytest.mark.parametrize(
    ("server", "left"), [("db-1", ["notes"]), ("db-1,db-2", ["notes"]), ("db-2", ["config", "data", "notes"])]
)
def test_only_restics_files_go_and_only_on_the_repositorys_server(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, server: str, left: list[str]
) -> None:
    repository = tmp_path / "it's $here"
    (repository / "data").mkdir(parents=True)
    for name in ("config", "data/00", "notes"):
        (repository / name).touch()
    (tmp_path / "claim").write_text('"id-1"')
    monkeypatch.setattr(server_provider, "_STATE", str(tmp_path))
    monkeypatch.setattr(server_provider, "UNINSTALL", "true")
    monkeypatch.setattr(server_provider, "_RENEW_UNINSTALL", "true")
    monkeypatch.setattr(server_provider, "connect", lambda *_, **__: contextlib.nullcontext(FakeServer()))
    monkeypatch.setenv(server_provider.DELETE_REPOSITORY, f"{server}:{repository}")
    server_provider.ExistingServerProvider().delete("id-1", PROPS)
    assert sorted(path.name for path in repository.iterdir()) == left


def test_the_password_is_not_discarded_while_the_repository_stays(monkeypatch: pytest.MonkeyPatch) -> None:
    def connect(*_: object, **__: object) -> None:
        message = "no route"
        raise UnreachableError(message)

    monkeypatch.setattr(server_provider, "connect", connect)
    monkeypatch.setenv(server_provider.DELETE_REPOSITORY, "db-1:/var/backups/shop")
    with pytest.raises(UnreachableError, match="/var/backups/shop stays"):
        server_provider.ExistingServerProvider().delete("id-1", PROPS)
