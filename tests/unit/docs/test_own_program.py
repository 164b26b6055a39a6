"""The program of one's own in any-container.md, run where only the package of galera-swarm is found."""

import base64
import io
import os
import re
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from galera_swarm.launcher import carried, packing
from tests.unit.docs.pages import CONTAINER_EXAMPLES

ROOT = Path(__file__).resolve().parents[3]
PAGE = (ROOT / "docs" / "how-to" / "any-container.md").read_text().partition("## In a program of your own")[2]
(EXAMPLE,) = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)

#: Runs the program on the engine of the tests.
HARNESS = """
import json, sys
sys.path.append(sys.argv[1])
from pathlib import Path
import components.cloud_account
from galera_swarm.settings.stack_file import read
from tests.unit.components.fake_engine import run
import pulumi
components.cloud_account.preflight = lambda *_: None
config = {f"galera-swarm:{name}": json.dumps(value) for name, value in read(Path("Pulumi.dev.yaml")).items()}

def program():
    pulumi.runtime.set_all_config(config)
    exec(compile(Path("__main__.py").read_text(), "__main__.py", "exec"), {"__name__": "__main__"})

engine = run(program)
assert "shopDatabase" in engine.outputs
print(engine["pulumi-python:dynamic/galera:SyncedMember", "galera-1-synced"].inputs["__provider"])
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with the files of a wheel."""
    directory = tmp_path_factory.mktemp("site")
    packed = packing.pack(carried.program(ROOT, "galera-swarm"), "1")
    zipfile.ZipFile(io.BytesIO(packed.content)).extractall(directory)
    return directory


@pytest.fixture
def program(tmp_path: Path, site: Path) -> Path:
    """Return a program's directory, beside one with the installed package."""
    (tmp_path / "site").symlink_to(site)
    directory = tmp_path / "shop"
    directory.mkdir()
    (directory / "__main__.py").write_text(EXAMPLE)
    (directory / "Pulumi.dev.yaml").write_text((ROOT / "Pulumi.dev.yaml").read_text())
    return directory


def python(program: Path, code: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PYTHONPATH": str(program.parent / "site")}
    command = [sys.executable, "-c", code, str(ROOT)]
    return subprocess.run(
        command, cwd=program, env=environment, capture_output=True, text=True, timeout=60, check=False
    )


def test_it_deploys_and_the_engine_finds_its_providers_again(program: Path) -> None:
    for name in ("settings", "services", "tools"):
        (program / f"{name}.py").write_text("raise ValueError\n")
    deployed = python(program, HARNESS)
    assert deployed.returncode == 0, deployed.stderr
    provider = deployed.stdout.strip()
    assert b"providers.galera.synced_provider" in base64.b64decode(provider)
    # As the process does that the engine starts for dynamic resources.
    found = python(
        program, f"import base64, dill; print(dill.loads(base64.b64decode({provider!r})).COMPARED)"
    )
    assert found.returncode == 0, found.stderr
    assert "triggers" in found.stdout


def test_a_provider_that_0_7_0_stored_for_such_a_program_is_found(program: Path) -> None:
    stored = b"cgalera_swarm.pieces\nprovider\n(Vproviders.galera.synced_provider\nVSyncedMemberProvider\ntR."
    found = python(program, f"import dill; print(dill.loads({stored!r}).COMPARED)")
    assert "triggers" in found.stdout, found.stderr


@pytest.mark.parametrize(
    ("file", "message"),
    [
        ("components/__init__.py", "this program has a module components of its own"),
        ("providers.py", "this program has a module providers of its own"),
        ("components/web.py", "hides your directory components; rename yours"),
        ("settings/web.py", "hides your directory settings; rename yours"),
        ("services/__init__.py", ""),
        ("services/web.py", ""),
        ("settings.py", ""),
        ("settings/__init__.py", ""),
        ("tools/web.py", ""),
        ("tools/__init__.py", ""),
    ],
)
def test_a_clash_of_names_works_or_is_named(program: Path, file: str, message: str) -> None:
    (program / file).parent.mkdir(exist_ok=True)
    (program / file).write_text("MINE = 1\n")
    module = file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    done = python(program, f"from galera_swarm import deploy; from {module} import MINE")
    assert message in done.stderr
    assert (done.returncode == 0) == (not message), done.stderr


def test_mypy_accepts_the_examples_and_finds_a_mistake(program: Path, site: Path) -> None:
    (program / "settings.py").write_text("MINE = 1\n")
    (program / "shop.py").write_text(
        "\n".join([EXAMPLE, *CONTAINER_EXAMPLES, "port: str = database.writer.port"])
    )
    cache = ROOT / ".mypy_cache" / "own-program"  # mypy checks again whatever has changed
    command = [sys.executable, "-m", "mypy", "--strict", f"--cache-dir={cache}", "shop.py"]
    environment = {**os.environ, "PYTHONPATH": str(site)}
    done = subprocess.run(command, cwd=program, env=environment, capture_output=True, text=True, check=False)
    assert "Found 1 error" in done.stdout, done.stdout + done.stderr
    assert 'expression has type "int", variable has type "str"' in done.stdout
