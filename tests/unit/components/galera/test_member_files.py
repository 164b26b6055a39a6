"""A container has the members' scripts in one directory, whichever folder of the source they come from."""

import subprocess
import sys
from pathlib import Path

import pytest

from components.galera.member_files import INSIDE, script_texts, supervisor_texts
from components.galera.script_bundle import bundle
from tests.member_scripts import OVERLAYS, SOURCE, program_dir


def test_every_script_is_shipped_under_a_name_of_its_own() -> None:
    names = [path.name for path in SOURCE.rglob("*") if path.is_file() and path.parent.name not in OVERLAYS]
    assert sorted(script_texts("mariadb")) == sorted(names)


def test_the_tests_run_the_scripts_that_are_shipped() -> None:
    packages = {name.partition("/")[0] for name in supervisor_texts()}
    assert {path.name for path in program_dir().iterdir()} == {*script_texts("mariadb"), *packages, *OVERLAYS}


def test_the_supervisor_needs_only_the_files_that_are_shipped(tmp_path: Path) -> None:
    """As in a container, no installed package can be imported."""
    command = [sys.executable, "-S", "-B", "-P", "-c", "import galera_swarm.services.supervisor.__main__"]
    subprocess.run(command, cwd=tmp_path, env={"PYTHONPATH": str(program_dir())}, check=True, timeout=60)


@pytest.mark.parametrize("flavor", ["mariadb", "percona-xtradb-cluster"])
def test_the_largest_bundle_fits_into_a_docker_config(flavor) -> None:
    texts = script_texts(flavor, ["etcd"]) | supervisor_texts()
    assert len(bundle(texts, into=INSIDE, start="entrypoint").encode()) < 500 << 10
