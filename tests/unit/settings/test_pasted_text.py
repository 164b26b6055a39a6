"""Files that arrive by shells and editors are what their author sees."""

import pytest

from galera_swarm.settings.pasted_text import as_written
from tests.unit.settings.config import problems_of, sound, spoil

_WRITTEN = "[mysqld]\r\nslow_query_log = ON\r\n"


@pytest.mark.parametrize("arrived", ["\ufeff" + _WRITTEN, _WRITTEN], ids=["mark", "Windows"])
def test_a_file_of_windows_reaches_the_members_as_it_was_written(arrived: str) -> None:
    assert sound(spoil({"database.myCnf": arrived})).database.my_cnf == _WRITTEN


@pytest.mark.parametrize(
    ("key", "written"),
    [
        ("database.myCnf", _WRITTEN),
        ("database.myCnf", f"# ours\r\n{_WRITTEN}"),
        ("servers.userData", "#!/bin/sh\r\nid\r\n"),
        ("servers.userData", "#cloud-config\r\n"),
    ],
)
@pytest.mark.parametrize(
    "arrive",
    [
        lambda text: "\ufffd\ufffd" + text,  # $(cat …) of a file in UTF-16: the shell drops its zeros
        lambda text: "".join(f"{letter}\0" for letter in text),
        lambda text: "ï»¿" + text,
    ],
    ids=["UTF-16", "UTF-16 with zeros", "mark in Latin-1"],
)
def test_a_file_in_another_encoding_fails_the_checks_of_its_key(key: str, written: str, arrive) -> None:
    found = problems_of(spoil({key: arrive(written)}))
    assert {problem.key for problem in found if not problem.is_warning} == {key}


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
