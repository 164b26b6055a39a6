"""Builds the environment variables for Pulumi ("the engine"): the project's programs, and its backend.

A stack whose cloud is on this machine (a loopback endpoint) keeps its state in the checkout, encrypted with a
generated passphrase. Any other stack uses what the user is logged in to. GALERA_SWARM_BACKEND overrides this:
`file` is the checkout, `login` what the user is logged in to, anything else a backend URL.

A stack's servers hold its passphrase, so a new stack outside the sandbox shares it with no other.
"""

import glob
import ipaddress
import json
import os
import secrets
import shutil
import socket
import subprocess
from collections.abc import Mapping
from pathlib import Path
from urllib.parse import urlsplit

from galera_swarm.workstation.checkout import (
    BIN,
    CODE,
    DEV_STACK,
    GO_CACHES,
    IS_OWN_PROGRAM,
    PASSPHRASE_FILE,
    PULUMI_HOME,
    STATE,
    VENV,
    stack_config,
)
from galera_swarm.workstation.proxies import proxy_variables
from galera_swarm.workstation.stack_endpoint import endpoint_of, has_salt, lists_servers

OVERRIDE = "GALERA_SWARM_BACKEND"
#: For a run that destroys a whole stack: an unreachable server need not leave the swarm gracefully. The
#: program reads this variable in providers/swarm/silence.py.
TAKING_ALL_AWAY = {"GALERA_SWARM_SILENT": "gone"}
#: Its `ssh` keeps what a server's login prints out of the Docker provider's connections.
_SSH_WRAPPER = CODE / "providers" / "ssh" / "path"
_PASSPHRASES = ("PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE")
_DOCKER_TLS = ("DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH")
#: Pulumi's plugins fall back on these variables, which may point to another Docker daemon or to an SSH agent
#: that has exited.
_MISLEADING = (
    *_DOCKER_TLS,
    "DOCKER_CONTEXT",
    "DOCKER_HOST",
    "DOCKER_API_VERSION",
    "DOCKER_CA_MATERIAL",
    "DOCKER_CERT_MATERIAL",
    "DOCKER_KEY_MATERIAL",
    "SSH_AUTH_SOCK",
)


def engine_environment() -> dict[str, str]:
    """Return the variables that every Pulumi command needs, without a backend."""
    # Without a real `ssh`, ours would hide from setup that it is missing.
    ours = [BIN, VENV / "bin", *[_SSH_WRAPPER] * bool(shutil.which("ssh"))]
    path = os.pathsep.join([*map(str, ours), os.environ.get("PATH", os.defpath)])
    common = {
        **proxy_variables(os.environ),
        "PATH": path,
        "HOME": str(Path.home()),  # the Docker provider's SSH options refer to it
        "VIRTUAL_ENV": str(VENV),
        "PULUMI_SKIP_UPDATE_CHECK": "true",
    }
    if IS_OWN_PROGRAM:
        return common
    _leave_the_engines_log_off()
    # The login is the user's, not the checkout's.
    return {**common, "PULUMI_HOME": str(PULUMI_HOME), "PULUMI_CREDENTIALS_PATH": str(_user_home())}


def go_caches() -> dict[str, str]:
    """Return Go's module and build caches: in the checkout, unless the environment names others."""
    places = {"GOMODCACHE": GO_CACHES / "modules", "GOCACHE": GO_CACHES / "build"}
    return {name: os.environ.get(name) or str(place) for name, place in places.items()}


def stack_environment(stack: str, config_file: Path | None = None) -> dict[str, str]:
    """Return this process's environment, changed so that Pulumi commands work on `stack`."""
    # The sandbox builds images with Go.
    environment = {**os.environ, **engine_environment(), **go_caches()}
    environment.pop("PYTHONHOME", None)
    # Compiled once, not at each run of the program and of its providers.
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    backend = backend_url(stack, config_file)
    if backend is not None:
        environment["PULUMI_BACKEND_URL"] = backend
    if backend == checkout_backend():
        STATE.mkdir(mode=0o700, exist_ok=True)
        use_project_passphrase(environment, stack, config_file)
    elif (own := stack_passphrase_file(stack)).exists() and not any(map(environment.get, _PASSPHRASES)):
        _use_passphrase(environment, own)
    return environment


def use_project_passphrase(environment: dict[str, str], stack: str, config_file: Path | None = None) -> None:
    """Set the passphrase of a stack whose state is in the checkout: its own, or else the shared one."""
    shared, own = passphrase_file(), stack_passphrase_file(stack)
    if not own.exists() and config_file is None and _is_new(stack) and not is_local(stack):
        _generate(own)
    _use_passphrase(environment, own if own.exists() else shared)


def _is_new(stack: str) -> bool:
    """Return whether the stack has a file, but nothing that a passphrase may already have encrypted."""
    file, name = stack_config(stack), glob.escape(stack.rpartition("/")[2])
    if not file.exists() or any((STATE / ".pulumi" / "stacks").rglob(f"{name}.json*")):
        return False
    copy = STATE / "config" / file.name
    return not has_salt(file) and not (copy.exists() and "encryptionsalt" in copy.read_text("utf-8"))


def _use_passphrase(environment: dict[str, str], file: Path) -> None:
    environment.pop("PULUMI_CONFIG_PASSPHRASE", None)
    environment["PULUMI_CONFIG_PASSPHRASE_FILE"] = str(file)


def stack_passphrase_file(stack: str) -> Path:
    """Return the file of a stack's own passphrase, which was generated or put there by `recover-state`."""
    return PASSPHRASE_FILE.parent / stack.rpartition("/")[2] / "passphrase"


def passphrase_of(environment: Mapping[str, str]) -> str:
    """Return the passphrase that Pulumi would use; empty without one."""
    file = environment.get("PULUMI_CONFIG_PASSPHRASE_FILE")
    return environment.get("PULUMI_CONFIG_PASSPHRASE") or (
        Path(file).read_text("utf-8").strip() if file else ""
    )


def backend_in_use(environment: Mapping[str, str]) -> str:
    """Return the URL of the backend in an environment of `stack_environment`."""
    return environment.get("PULUMI_BACKEND_URL") or _login() or "https://api.pulumi.com"


def for_the_engine(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment without the variables that would mislead Pulumi's plugins."""
    kept = {"SSH_AUTH_SOCK"} if agent_answers(environment) else set()
    return {name: value for name, value in environment.items() if name not in _MISLEADING or name in kept}


def agent_answers(environment: Mapping[str, str]) -> bool:
    """Return whether an SSH agent listens where the environment says."""
    if not environment.get("SSH_AUTH_SOCK"):
        return False
    with socket.socket(socket.AF_UNIX) as agent:
        agent.settimeout(5)
        try:
            agent.connect(environment["SSH_AUTH_SOCK"])
        except OSError:
            return False
    return True


def for_the_sandbox(environment: Mapping[str, str]) -> dict[str, str]:
    """Return an environment in which `docker` finds this machine's own daemon.

    The user's variables are kept if they are usable: certificates are useless on a Unix socket, and a context
    may have been deleted.
    """
    found = dict(environment)
    if (found.get("DOCKER_HOST") or "unix://").startswith("unix://"):
        for name in _DOCKER_TLS:
            found.pop(name, None)
    if found.get("DOCKER_CONTEXT") and not _has_context(found):
        del found["DOCKER_CONTEXT"]
    return found


def _has_context(environment: Mapping[str, str]) -> bool:
    command = ["docker", "context", "inspect", environment["DOCKER_CONTEXT"]]
    try:
        done = subprocess.run(command, env=dict(environment), capture_output=True, check=False)
    except FileNotFoundError:
        return True
    return done.returncode == 0


def _leave_the_engines_log_off() -> None:
    """Disable Pulumi's debug log with a file in place of its directory, unless that directory exists.

    Pulumi logs every run in debug detail, up to 500 MB, and has no setting against it; that makes a preview a
    tenth slower. If it cannot write the log, it continues without.
    """
    log = PULUMI_HOME / "logs"
    if not log.exists():
        PULUMI_HOME.mkdir(exist_ok=True)
        log.touch()


def backend_url(stack: str, config_file: Path | None = None) -> str | None:
    """Return the backend's URL for a stack; none where the user's login decides."""
    override = os.environ.get(OVERRIDE, "")
    if override == "file":
        return checkout_backend()
    if override not in {"", "login"}:
        return override
    if override == "" and not IS_OWN_PROGRAM and (is_local(stack, config_file) or not logged_in()):
        return checkout_backend()
    return os.environ.get("PULUMI_BACKEND_URL")


def checkout_backend() -> str:
    """Return the URL of the state inside the checkout.

    Without `metadata=skip`, Pulumi keeps an `.attrs` file beside each state file and rewrites it in place.
    The program, which reads its own stack's outputs, can then find it empty ("failed to load checkpoint:
    EOF").
    """
    return f"file://{STATE}?metadata=skip"


def is_local(stack: str, config_file: Path | None = None) -> bool:
    """Return whether the stack runs in this machine's sandbox, that is, has a loopback cloud endpoint."""
    file = config_file or stack_config(stack)
    if not file.exists():
        return stack == DEV_STACK and not IS_OWN_PROGRAM
    if "/" in stack or lists_servers(file):  # only a login knows organizations
        return False
    try:
        host = urlsplit(endpoint_of(file)).hostname or ""
    except ValueError:
        return False
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")


def program_lists_servers(stack: str) -> bool:
    """Return whether the user's own Pulumi program supplies the servers, since the stack file names none."""
    file = stack_config(stack)
    return IS_OWN_PROGRAM and not endpoint_of(file) and not lists_servers(file)


def passphrase_file() -> Path:
    """Return the passphrase file of the checkout's stacks that have none of their own, created on first use.

    Without it, they cannot be decrypted.
    """
    if not PASSPHRASE_FILE.exists():
        _generate(PASSPHRASE_FILE)
    return PASSPHRASE_FILE


def _generate(file: Path) -> None:
    """Write a random passphrase that only its owner can read."""
    file.parent.mkdir(mode=0o700, exist_ok=True)
    unfinished = file.with_suffix(f".{os.getpid()}")
    descriptor = os.open(unfinished, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with os.fdopen(descriptor, "w") as opened:
        opened.write(secrets.token_urlsafe(32))
    try:
        os.link(unfinished, file)
    except FileExistsError:
        # Another run has created it meanwhile, and its passphrase wins.
        pass
    finally:
        unfinished.unlink()


def _user_home() -> Path:
    given = os.environ.get("PULUMI_CREDENTIALS_PATH")
    if given:
        return Path(given)
    home = os.environ.get("PULUMI_HOME")
    return Path(home) if home and Path(home) != PULUMI_HOME else Path.home() / ".pulumi"


def logged_in() -> bool:
    """Return whether the user has chosen a backend."""
    return bool(os.environ.get("PULUMI_BACKEND_URL") or os.environ.get("PULUMI_ACCESS_TOKEN") or _login())


def _login() -> str:
    credentials = _user_home() / "credentials.json"
    try:
        return str(json.loads(credentials.read_text()).get("current") or "")
    except OSError, json.JSONDecodeError:
        return ""
