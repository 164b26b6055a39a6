"""A declared user on plain members."""

import importlib
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from providers.galera import DatabaseUserProvider, user_provider
from tests.e2e.galera_service.members import Members


class App:
    """The user `app`, changed as Pulumi does it, through the member with that number."""

    def __init__(self, members: Members, patch: pytest.MonkeyPatch, number: int) -> None:
        @contextmanager
        def any_member(*_: object, **__: object) -> Iterator[Any]:
            with members.connection(number, 60) as connection:
                yield connection

        for module in (user_provider, importlib.import_module("providers.galera.sql")):
            patch.setattr(module, "any_member", any_member)
        members.sql(number, "CREATE DATABASE IF NOT EXISTS shop")
        members.sql(number, "DROP USER IF EXISTS app")
        self._members, self._provider, self._props = members, DatabaseUserProvider(), dict[str, Any]()

    def declare(self, password: str, **more: Any) -> None:
        grants = [{"on": "shop.*", "privileges": ["ALL"]}]
        olds, self._props = self._props, dict(user="app", host="%", password=password, grants=grants, **more)
        assert self._provider.diff("app@%", olds, self._props).changes
        self._provider.update("app@%", olds, self._props)
        assert not self.has_drifted()
        self._members.sql(1, "ALTER DATABASE shop COMMENT ''")  # applied after all that came before

    def has_drifted(self) -> bool:
        seen = self._provider.read("app@%", self._props).outs or {}
        return bool(self._provider.diff("app@%", seen, self._props).changes)
