"""Files that arrive by shells and editors are what their author sees."""

import pytest

from galera_swarm.settings.pasted_text import as_written
from tests.unit.settings.config import assert_refused, sound, spoil

_WRITTEN = "[mysqld]\r\nslow_query_log = ON\r\n"


@pytest.mark.parametrize("arrived", ["\ufeff" + _WRITTEN, _WRITTEN], ids=["mark", "Windows"])
def test_a_file_of_windows_reaches_the_members_as_it_was_written(arrived: str) -> None:
    assert sound(spoil({"database.myCnf": arrived})).database.my_cnf == _WRITTEN


@pytest.mark.parametrize("key", ["database.myCnf", "servers.userData"])
@pytest.mark.parametrize(
    "arrived",
    [
        "\ufffd\ufffd" + _WRITTEN,  # $(cat …) of a file in UTF-16: the shell drops its zeros
        "".join(f"{letter}\0" for letter in _WRITTEN),
        "ï»¿" + _WRITTEN,
    ],
    ids=["UTF-16", "UTF-16 with zeros", "mark in Latin-1"],
)
def test_a_file_in_another_encoding_is_refused_with_the_cause(tmp_path, key: str, arrived: str) -> None:
    assert_refused({key: arrived}, key, "save its file as UTF-8", tmp_path)


def test_old_line_ends_become_new_ones() -> None:
    assert as_written("[mysqld]\rslow_query_log\r") == "[mysqld]\nslow_query_log\n"


@pytest.mark.parametrize(
    ("given", "run"),
    [
        ("\ufeff#cloud-config\r\npackages: [vim]\r\n", "#cloud-config\r\npackages: [vim]\r\n"),
        ("\ufeff#!/bin/sh\r\nid\r\n", "#!/bin/sh\nid\n"),
        ("notes\r\n", "notes\r\n"),
    ],
)
def test_user_data_of_windows_can_be_run(given: str, run: str) -> None:
    raw = spoil({"servers.userData": given, "servers.overrides.db-2.userData": given})
    assert {server.user_data for server in sound(raw).servers} == {run}
