"""The logins that a member tries for the account checks. The server is a fake."""

from collections.abc import Sequence
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.control.accounts import Accounts
from galera_swarm.services.supervisor.sql import Login, SqlError
from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms
from tests.unit.services.supervisor.lifecycle.members import FakeSession, parts_in


def test_each_account_is_tried_alone_with_its_own_password(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    FakePrograms(tmp_path, monkeypatch).add("my_print_defaults", "echo --max_connections=9")
    paths, tried = parts_in(tmp_path).paths, []
    for secret in ("root", "monitor"):
        (paths.secrets / f"galera_{secret}_password").write_text(f"{secret}-secret\n")

    def connect(logins: Sequence[Login], _seconds: float) -> FakeSession:
        tried.extend(logins)
        return FakeSession(reply)

    def reply(_statement: str) -> list[tuple[str]]:
        if tried[-1].user == "root":
            raise SqlError(4151, "Locked") if tried[-1].on_socket else SqlError(1251, "Plugin")
        return []

    names = ["root@localhost", "root@%", "galera_swarm_agent@%", "mysql@localhost"]
    assert Accounts(paths, connect).try_logins(names) == {
        "errors": dict(zip(names, ["ERROR 4151: Locked", "ERROR 1251: Plugin", "", ""], strict=True)),
        "options": ["--max_connections=9"],
    }
    assert tried[2:] == [Login("galera_swarm_agent", "root-secret", False), Login("mysql", "monitor-secret")]
