"""The setup step that fills `.venv` from the requirements files, and the way in which commands enter it."""

import os
import re
import shutil
import subprocess
import sys
from contextlib import redirect_stdout
from importlib.util import find_spec

from galera_swarm.suitable_python import MINIMUM, for_packages
from galera_swarm.workstation.checkout import (
    CODE,
    CONSTRAINTS,
    IS_IN_THE_WHEEL,
    IS_OWN_PROGRAM,
    IS_THIN,
    REQUIREMENTS,
    ROOT,
    SOURCE,
    VENV,
)
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import packages
from galera_swarm.workstation.install.steps import Step, fingerprint, logged, perform
from galera_swarm.workstation.progress import print_step


def step() -> Step:
    """Return the step that makes `.venv` hold what the requirements files and the constraints pin."""
    return Step(
        name="venv",
        what="Python packages into .venv",
        usual_seconds=60,
        key=lambda: fingerprint(str(ROOT), *REQUIREMENTS, CONSTRAINTS),
        present=lambda: all((VENV / "bin" / name).exists() for name in _programs()) and _fits_its_python(),
        run=_install,
    )


def enter() -> None:
    """Start this program again in `.venv`, unless it runs there or the packages are missing."""
    if not _is_installed():
        return
    if IS_IN_THE_WHEEL:
        _install_the_pin()
    python = str(VENV / "bin" / "python")
    if IS_IN_THE_WHEEL or (sys.executable != python and not VENV.samefile(sys.prefix)):
        os.environ.pop("PYTHONHOME", None)
        sys.stdout.flush()
        os.execv(python, [python, *sys.orig_argv[1:]])  # noqa: S606


def enter_or_report() -> None:
    """Enter `.venv`, or else end `setup --check` with this step alone: the others need its packages."""
    enter()
    if not (find_spec("yaml") and find_spec("rich")):
        print(f"venv     to do: {step().what}")
        sys.exit(1)


def install_and_enter(*, update: bool) -> None:
    """Install the packages if they are missing or, with `update`, outdated. Raises ToolError."""
    if not IS_OWN_PROGRAM and (update or not _is_installed()):
        with redirect_stdout(sys.stderr):
            perform([step()])
    enter()


def _install_the_pin() -> None:
    """Make `.venv` hold the version that a thin project pins, as after `git pull`. This needs no PyPI."""
    wheel = (SOURCE / ".pin").read_text()
    record = f"lib/*/site-packages/{wheel.replace('-py3-none-any.whl', '.dist-info/RECORD')}"

    def install() -> str:
        logged("venv", *_pip(), "--no-index", "--no-deps", "--force-reinstall", str(CODE))
        return wheel

    pin = Step(
        name="pin",
        what="the pinned galera-swarm into .venv",
        usual_seconds=10,
        key=lambda: wheel,
        present=lambda: any(VENV.glob(record)),
        run=install,
    )
    try:
        with redirect_stdout(sys.stderr):
            perform([] if pin.present() else [pin])
    except ToolError as exc:
        sys.exit(f"galera-swarm: {exc}")


def _pip() -> tuple[str, ...]:
    return (str(VENV / "bin" / "python"), "-m", "pip", "install", "--disable-pip-version-check")


def _is_installed() -> bool:
    if IS_THIN and not (VENV / "bin" / "galera-swarm").exists():
        return False
    is_complete = any(VENV.glob("lib/*/site-packages/pulumi_command-*"))  # pip installs it last
    return is_complete and (VENV / "bin" / "python").exists() and _fits_its_python()


def _programs() -> tuple[str, ...]:
    """Return one program from each requirements file, as a sign that its packages are installed."""
    more = ("galera-swarm",) if IS_THIN else ("ruff",)[: len(REQUIREMENTS) - 1]
    return ("python", "slcli", *more)


def _fits_its_python() -> bool:
    """Return whether the packages were installed for the Python that now runs them, and it is new enough.

    The environment links to the system's Python, which a distribution upgrade replaces.
    """
    if any((VENV / "lib" / f"python3.{minor}").exists() for minor in range(MINIMUM[1])):
        return False
    version = (VENV / "bin" / "python").resolve().name
    return not re.fullmatch(r"python3\.\d+", version) or (VENV / "lib" / version).exists()


def _install() -> str:
    if not (_usable() and _fits_its_python()):
        _create()
    # The program's file includes the constraints. A pin is a path relative to the project.
    try:
        logged("venv", *_pip(), *(f"--requirement={file}" for file in REQUIREMENTS), cwd=ROOT)
    except ToolError as exc:
        known = f"3.{MINIMUM[1]}"
        if (VENV / "lib" / f"python{known}").exists():
            raise
        message = f"{exc.problem}\nThis release's packages were pinned for Python {known}"
        remedy = f"install python{known} on PATH, remove {VENV}, and run the command again"
        raise ToolError(message, remedy) from exc
    if (ROOT / "pyvenv.cfg").exists():
        print_step("`pulumi new` left an unused virtual environment: rm -r bin include lib lib64 pyvenv.cfg")
    return f"{VENV.name} follows {' and '.join(dict.fromkeys(path.name for path in REQUIREMENTS))}"


def _usable() -> bool:
    """Return whether the environment works and was made for this place: its scripts hold absolute paths."""
    python, activate = VENV / "bin" / "python", VENV / "bin" / "activate"
    if not (python.exists() and activate.exists()) or str(VENV) not in activate.read_text():
        return False
    done = subprocess.run([str(python), "-m", "pip", "--version"], capture_output=True, check=False)
    return done.returncode == 0


def _create() -> None:
    _clear()
    python = for_packages()
    if python == sys.executable and find_spec("ensurepip") is None:
        package = f"python{sys.version_info.major}.{sys.version_info.minor}-venv"
        if not packages.can_install():
            message = "Python's venv module is not complete on this machine"
            raise ToolError(message, f"sudo apt-get install -y {package}")
        packages.install("venv", [package])
    logged("venv", python, "-m", "venv", str(VENV))


def _clear() -> None:
    """Remove the environment. If it is a link, its target belongs to another checkout and stays."""
    if VENV.is_symlink():
        VENV.unlink()
    elif VENV.exists():
        shutil.rmtree(VENV)
