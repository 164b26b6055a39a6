"""A password that changed while backups were off."""

import pytest

from providers.backup import password


@pytest.mark.parametrize(("former", "retired"), [(None, []), ("new\n", []), ("old", ["old"])])
def test_a_former_password_is_replaced_when_backups_begin_again(
    monkeypatch: pytest.MonkeyPatch, former: str | None, retired: list[str]
) -> None:
    commands: list[str] = []
    monkeypatch.setattr(password, "_run_on_any_agent", lambda _, given: commands.append(given))
    password.RepositoryPasswordProvider().create({"step": "retire", "password": "new", "former": former})
    assert commands == retired
