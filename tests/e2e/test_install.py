"""The package as users install it: built from a used checkout, by pip, into an environment of its own."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from galera_swarm.launcher import pin
from galera_swarm.launcher.carried import MODULES, own_files
from tests.e2e.cloud import answers, docker, sandbox, sandbox_up
from tests.e2e.releases import OLDEST_TO_UPDATE, checkout_of
from tests.e2e.stack import ROOT, Stack, dev_config
from tests.unit.launcher.repository import tree

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

#: What must never leave a checkout. Each holds the word that is looked for.
LOCAL = (
    ".secrets/dev-backend-passphrase",
    ".pulumi-state/.pulumi/stacks/galera-swarm/dev.json",
    ".sandbox/slcli.conf",
    "Pulumi.prod.yaml",
    "components/notes.txt",
    "galera_swarm/services/galera/id_rsa",
    "galera_swarm/token",
)
SECRET = "hush-hush"
GIT = ("git", "-c", "user.name=a", "-c", "user.email=a@b")
#: A user's Pulumi program, beside modules with names that ours once had.
OWN_FILES = {
    "Pulumi.yaml": "name: shop\nruntime: {name: python, options: {virtualenv: venv}}\n",
    "settings.py": "MINE = 1\n",
    "tools.py": "MINE = 2\n",
    "__main__.py": """from pathlib import Path
import pulumi
import settings, tools
from galera_swarm import deploy, load
deploy(load(pulumi.get_stack(), root=Path.cwd()))
pulumi.export("mine", settings.MINE + tools.MINE)
""",
}
NEXT = "next-section"
REPEAT = """repeat() {
    local end=$((SECONDS + 600))
    until "$@" | grep '3 of 3 members Synced'; do ((SECONDS < end)); sleep 2; done
}"""


def run(*command: str | Path, cwd: Path, **variables: str) -> str:
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"} | variables
    done = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a repository with this checkout's files, and with the local files of a used checkout."""
    place = tmp_path_factory.mktemp("clone")
    for path in own_files(ROOT):
        (place / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / path, place / path)
    for words in (["init", "-q"], ["add", "--all"], ["commit", "-qm", "a"]):
        run(*GIT, *words, cwd=place)
    for path in LOCAL:
        (place / path).parent.mkdir(parents=True, exist_ok=True)
        (place / path).write_text(SECRET)
    with (place / "Pulumi.dev.yaml").open("a") as dev:
        dev.write(f"  galera-swarm:database:\n    rootPassword: {SECRET}\n")
    return place


@pytest.fixture(scope="module")
def wheel(clone: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    place = tmp_path_factory.mktemp("build")
    run(sys.executable, "-m", "pip", "wheel", "--no-deps", "--wheel-dir", ".", clone, cwd=place)
    (found,) = place.glob("*.whl")
    return found


@pytest.fixture(scope="module")
def command(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the installed `galera-swarm`."""
    place = tmp_path_factory.mktemp("installed")
    run(sys.executable, "-m", "venv", "venv", cwd=place)
    run("venv/bin/pip", "install", wheel, cwd=place)
    return place / "venv" / "bin" / "galera-swarm"


def test_nothing_of_a_used_checkout_is_in_the_wheel(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        top_level = {name.split("/")[0].partition("-")[0] for name in archive.namelist()}
        assert top_level == {*MODULES, "galera_swarm_proxy.pth"}
        assert [name for name in archive.namelist() if SECRET.encode() in archive.read(name)] == []


def test_a_copy_has_the_programs_files_and_no_other(command: Path, tmp_path: Path) -> None:
    run(command, "new", "--copy", "my db", cwd=tmp_path)
    project = tmp_path / "my db"
    files = {str(file.relative_to(project)) for file in project.rglob("*") if file.is_file()}
    assert files - {*own_files(ROOT)} == {".galera-swarm/record.json"}
    assert {"Pulumi.dev.yaml", "__main__.py", "galera_swarm/services/galera/entrypoint", "tools/run"} < files
    assert "1 replaced" not in run(command, "update", cwd=project)
    assert "usage: tools/run" in run(command, "run", "--", "tools/run", "--help", cwd=project / "docs")


def test_a_colleague_gets_the_pinned_version_from_the_project_alone(command: Path, tmp_path: Path) -> None:
    """First with pip and plain `pulumi` and none of our tools, then by our setup."""
    run(command, "new", "db", cwd=tmp_path)
    assert len(tree(tmp_path / "db")) <= 12
    for words in (["init", "-q"], ["add", "--all"], ["commit", "-qm", "a"], ["clone", "-q", ".", "../my db"]):
        run(*GIT, *words, cwd=tmp_path / "db")
    project = tmp_path / "my db"
    (project / "Pulumi.dev.yaml").write_text("config:\n  galera-swarm:servers:\n    count: 0\n")
    run(sys.executable, "-m", "venv", project / ".venv", cwd=project)
    run(".venv/bin/pip", "install", "--no-compile", "--requirement", "requirements.txt", cwd=project)
    environment = {
        **os.environ,
        "PATH": f"{project}/.venv/bin:{os.environ['PATH']}",
        "PULUMI_BACKEND_URL": f"file://{tmp_path}",
        "PULUMI_CONFIG_PASSPHRASE": "test",
    }
    environment.pop("PULUMI_CONFIG_PASSPHRASE_FILE", None)
    for words in (["stack", "init", "dev"], ["preview"]):
        done = subprocess.run(
            ["pulumi", *words, "--non-interactive"],
            cwd=project,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
    assert "galera-swarm:servers.count = 0" in done.stdout, done.stdout + done.stderr
    run("make", "venv", cwd=project)
    pinned = str(pin.pinned(project)).split("-")[1]
    assert run(".venv/bin/galera-swarm", "--version", cwd=project) == f"galera-swarm {pinned}\n"
    code = "import components; print(components.__file__)"
    for python in ((".venv/bin/python",), (command, "run", "python")):
        assert run(*python, "-c", code, cwd=project).startswith(str(project / ".venv"))
    assert "no file had to change" in run(command, "update", cwd=project)


def test_the_first_command_in_a_narrow_terminal_installs_what_it_needs(command: Path, tmp_path: Path) -> None:
    run(command, "new", "db", cwd=tmp_path)
    project = tmp_path / "db"
    assert "Every day:" in run(command, "--help", cwd=project)
    assert "--yes" in run(command, "up", "--help", cwd=project)
    assert not (project / ".venv").exists()
    on_a_terminal = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"
    shown = run(sys.executable, "-c", on_a_terminal, "env", "COLUMNS=40", command, "check", cwd=project)
    assert "Python packages into .venv: done" in shown
    assert "stack dev is valid" in shown


@pytest.fixture(scope="module", params=["wheel", "git"])
def own_program(
    request: pytest.FixtureRequest, clone: Path, tmp_path_factory: pytest.TempPathFactory
) -> Path:
    """Return a user's Pulumi program that has installed the package from the wheel, or from a git URL."""
    place = tmp_path_factory.mktemp("own")
    url = request.getfixturevalue("wheel").as_uri() if request.param == "wheel" else f"git+{clone.as_uri()}"
    run(sys.executable, "-m", "venv", "venv", cwd=place)
    run("venv/bin/pip", "install", "--no-compile", f"galera-swarm[pieces] @ {url}", cwd=place)
    for name, text in OWN_FILES.items():
        (place / name).write_text(text)
    return place


def in_own_program(program: Path, *words: str) -> str:
    """Run the program's own `galera-swarm`."""
    return run("venv/bin/galera-swarm", *words, "--stack=own", cwd=program, **own_backend(program))


def own_backend(program: Path) -> dict[str, str]:
    """Return the variables for a backend and a passphrase of the user's."""
    passphrase = program / "passphrase"
    passphrase.write_text("test")
    return {
        "GALERA_SWARM_BACKEND": "login",
        "PULUMI_BACKEND_URL": f"file://{program}?metadata=skip",
        "PULUMI_CONFIG_PASSPHRASE_FILE": str(passphrase),
    }


@contextmanager
def on_a_server(program: Path) -> Iterator[None]:
    """Configure the program for one existing server, so that it needs no sandbox of its own."""
    key, dev = program / "key", dev_config()
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key, cwd=program)
    config = {"host": dev["host"], "database": dev["database"], "backup": {"enabled": False}}
    with sandbox_up():
        added = sandbox("plain", "add", "own-program", f"--key={key}.pub", "--user=deploy", "--reinstall")
        assert added.returncode == 0, added.stderr
        try:
            server = json.loads(added.stdout) | {"keyFile": str(key), "name": "db-1"}
            Stack("own", program / "Pulumi.own.yaml", config).set("servers.existing", [server])
            yield
        finally:
            sandbox("plain", "remove", "own-program")


def test_mypy_checks_the_calls_of_a_program_with_modules_of_its_own(own_program: Path) -> None:
    (own_program / "shop.py").write_text(f"{OWN_FILES['__main__.py']}deploy(settings.MINE)\n")
    mypy = [sys.executable, "-m", "mypy", "--strict", "--python-executable=venv/bin/python", "shop.py"]
    found = subprocess.run(mypy, cwd=own_program, capture_output=True, text=True, check=False).stdout
    assert 'Argument 1 to "deploy" has incompatible type "int"; expected "Settings"' in found
    assert "Found 1 error" in found


@pytest.mark.long
@pytest.mark.timeout(1200)
def test_up_runs_beside_a_users_modules(own_program: Path) -> None:
    with on_a_server(own_program):
        in_own_program(own_program, "up", "--yes")
        assert json.loads(in_own_program(own_program, "output", "--json"))["mine"] == 3
        assert "demo" in in_own_program(own_program, "sql", "-e", "SHOW DATABASES").split()
        assert "would change nothing" in in_own_program(own_program, "preview")
        in_own_program(own_program, "down", "--yes", "--delete-data")


@pytest.mark.long
@pytest.mark.timeout(1200)
def test_plain_pulumi_opens_the_state_that_the_wheel_of_0_7_0_wrote(wheel: Path, tmp_path: Path) -> None:
    """That wheel stored its providers in another form than a clone does."""
    release, program = checkout_of(OLDEST_TO_UPDATE, tmp_path / "release"), tmp_path / "program"
    for words in (["init", "-q"], ["add", "--all"], ["commit", "-qm", "a"]):
        run(*GIT, *words, cwd=release)
    program.mkdir()
    (program / "Pulumi.yaml").write_text(OWN_FILES["Pulumi.yaml"])
    (program / "__main__.py").write_text(re.sub(r".*tools.*\n", "", OWN_FILES["__main__.py"]))
    run(sys.executable, "-m", "venv", "venv", cwd=program)

    def install(*words: str | Path) -> None:
        run("venv/bin/pip", "install", "--no-compile", *words, cwd=program)

    def pulumi(*words: str) -> str:
        activated = {"VIRTUAL_ENV": f"{program}/venv", "PATH": f"{program}/venv/bin:{os.environ['PATH']}"}
        variables = own_backend(program) | activated | {"GALERA_SWARM_PASSWORDS_STORED": "own"}
        return run("pulumi", *words, "--stack=own", "--non-interactive", cwd=program, **variables)

    install(f"galera-swarm[pieces] @ {wheel.as_uri()}")
    install("--no-deps", "--force-reinstall", release)
    with on_a_server(program):
        pulumi("stack", "init")
        pulumi("up", "--yes", "--skip-preview")
        install("--no-deps", "--force-reinstall", wheel)
        pulumi("preview")
        pulumi("refresh", "--yes", "--skip-preview")
        pulumi("up", "--yes", "--skip-preview")
        pulumi("preview", "--expect-no-changes")
        pulumi("destroy", "--yes", "--skip-preview")
        assert not json.loads(pulumi("stack", "export"))["deployment"].get("resources")


def quickstart() -> dict[str, str]:
    """Return the commands of the quickstart, by the heading of their section."""
    _, *sections = re.split(r"(?m)^## ", (ROOT / "docs/tutorial/quickstart.md").read_text())
    return {
        section.partition("\n")[0]: "".join(re.findall(r"(?ms)^```sh\n(.*?)^```", section))
        for section in sections
    }


def follow(sections: dict[str, str], command: Path, cwd: Path) -> dict[str, str]:
    """Run sections in one shell, and return what each printed. As the page says, `status` is repeated."""
    script = [f'galera-swarm() {{ {shlex.quote(str(command))} "$@" </dev/null; }}', REPEAT]
    for commands in sections.values():
        script += [f"echo {NEXT}", re.sub(r"(?m)^galera-swarm status$", r"repeat \g<0>", commands)]
    _, *printed = run("bash", "-ec", "\n".join(script), cwd=cwd).split(f"{NEXT}\n")
    return dict(zip(sections, printed, strict=True))


@pytest.mark.long
@pytest.mark.timeout(2400)
def test_the_quickstart_works_as_printed(command: Path, tmp_path: Path) -> None:
    """At a path with blanks. Before the last step, the project is also updated, and used from below."""
    if answers():
        pytest.skip("a sandbox is up, and has the addresses")
    project = tmp_path / "my projects" / "db"
    project.parent.mkdir()
    sections = quickstart()
    destroy = {"Destroy": sections.pop("Destroy")}
    try:
        printed = follow(sections, command, project.parent)
        assert printed["Connect"].split() == ["id", "1", "2", "3"]
        assert re.match(r"[0-9a-f]{12}\n", printed["Kill a member"]), "no container was killed"
        assert printed["Recover a dropped table"].split()[-5:] == ["id", "1", "2", "3", "4"]
        assert run(command, "up", cwd=project / "tools").rstrip().endswith("no changes")
        run(command, "update", cwd=project)
        assert "would change nothing" in run(command, "preview", cwd=project)
    finally:
        follow(destroy, command, project)
    assert docker("ps", "-aq", "--filter", "label=galera-swarm.sandbox") == ""
    assert str(project).replace(" ", r"\040") not in Path("/proc/mounts").read_text()
