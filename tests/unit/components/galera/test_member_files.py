"""A container has the members' scripts in one directory, whichever folder of the source they come from."""

from components.galera.member_files import script_texts
from tests.member_scripts import OVERLAYS, SOURCE, program_dir


def test_every_script_is_shipped_under_a_name_of_its_own() -> None:
    names = [path.name for path in SOURCE.rglob("*") if path.is_file() and path.parent.name not in OVERLAYS]
    assert sorted(script_texts("mariadb")) == sorted(names)


def test_the_tests_run_the_scripts_that_are_shipped() -> None:
    assert {path.name for path in program_dir().iterdir()} == {*script_texts("mariadb"), *OVERLAYS}
