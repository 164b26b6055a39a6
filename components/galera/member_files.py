"""The files in a member's container, in both modes: scripts, the user's my.cnf and passwords."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pulumi

from components.galera.cluster_args import ClusterArgs
from components.galera.script_bundle import bundle, pymysql_texts
from components.galera.script_comments import without_comments
from components.swarm_file import SwarmFile, SwarmFileArgs
from galera_swarm.settings.flavors import Name
from providers.secrets import RandomPassword, RandomPasswordArgs

#: The container starts PROGRAM, which unpacks the scripts into INSIDE.
INSIDE = "/opt/galera-swarm"
PROGRAM = f"{INSIDE}.sh"
#: Only a last resort: a member itself kills a shutdown that makes no progress.
STOP_GRACE = "6h"
#: Lets the supervisor, and the server's thread that ends sessions for memory, run before busy sessions do.
#: The server, which does not run as root, does not have it.
CAPABILITIES = ("CAP_SYS_NICE",)
#: Directories with a flavor's own scripts, which override MariaDB's.
_FLAVOR_DIRECTORIES: Mapping[Name, tuple[str, ...]] = {"mariadb": (), "percona-xtradb-cluster": ("percona",)}
_SCRIPTS = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "galera"
#: The folders that group the scripts by job. A container has all scripts directly in INSIDE, where commands
#: find them in members of every release.
_FOLDERS = ("bootstrap", "election", "peers", "server", "supervision", "transfer")
#: The supervisor, and the agents' modules that it imports.
_SUPERVISOR = (
    "supervisor/**/*.py",
    "supervisor/*.sql",
    *(f"agent_common/{name}.py" for name in ("login", "orders", "session", "waiting")),
)
#: The script that validates a configuration. It is not shipped to members, so even a change of its code
#: restarts none.
TRIAL = "trial"


@dataclass(frozen=True, kw_only=True)
class MemberFiles:
    """The declared files, and the secrets that other services need.

    exchange_token authenticates the members' own requests to each other. monitor_password is that of their
    own database accounts.
    """

    files: list[SwarmFile]
    root_password: pulumi.Output[str]
    monitor_password: pulumi.Output[str]
    exchange_token: pulumi.Output[str]
    salt: pulumi.Output[str]
    """The salt for additional secret files of these members."""


def member_files(
    name: str,
    cluster: ClusterArgs,
    *,
    parent: pulumi.Resource,
    tried: pulumi.Resource,
    instead: Sequence[str] = (),
) -> MemberFiles:
    """Declare the files of a cluster's members.

    tried: the check that mariadbd accepts `cluster.my_cnf`. A refused one never becomes a Docker config, so
    reverting the setting leaves everything as it was.
    instead: directories below `services/galera` whose scripts are added, or override those of the same name.
    """
    child = pulumi.ResourceOptions(parent=parent)

    def password(role: str, kept: pulumi.Input[str] | None = None) -> pulumi.Output[str]:
        args = RandomPasswordArgs(initial=None if kept is None else pulumi.Output.secret(kept))
        return RandomPassword(f"{name}-{role}-password", args, child).result

    given = cluster.root_password
    root = password("root") if given is None else pulumi.Output.secret(given)
    salt = password("file-salt")
    texts = script_texts(cluster.flavor, instead) | supervisor_texts()
    del texts[TRIAL]
    files = [
        SwarmFile(
            f"{name}-scripts",
            SwarmFileArgs(path=PROGRAM, content=bundle(texts, into=INSIDE, start="entrypoint"), mode=0o555),
            child,
        )
    ]
    files.append(
        SwarmFile(
            f"{name}-my-cnf",
            SwarmFileArgs(path="/etc/mysql/conf.d/50-user.cnf", content=cluster.my_cnf or "\n"),
            pulumi.ResourceOptions(parent=parent, depends_on=[tried]),
        )
    )
    secrets = {
        "root_password": root,
        "monitor_password": password("monitor", cluster.monitor_password),
        "exchange_token": password("exchange"),
    }
    files += [secret_file(name, role, content, salt, child) for role, content in secrets.items()]
    return MemberFiles(
        files=files,
        root_password=root,
        monitor_password=secrets["monitor_password"],
        exchange_token=secrets["exchange_token"],
        salt=salt,
    )


def script_texts(flavor: Name, instead: Sequence[str] = ()) -> dict[str, str]:
    """Return the scripts in `services/galera` by name, without comments. See `member_files` for `instead`."""
    scripts = {
        script.name: script
        for directory in (".", *_FOLDERS, *_FLAVOR_DIRECTORIES[flavor], *instead)
        for script in (_SCRIPTS / directory).iterdir()
        if script.is_file() and script.suffix != ".md"
    }
    return {script: _shipped(path) for script, path in scripts.items()}


@cache
def supervisor_texts() -> dict[str, str]:
    """Return the supervisor's files by their paths in a container, without comments, and PyMySQL's."""
    paths = [path for pattern in _SUPERVISOR for path in _SCRIPTS.parent.glob(pattern)]
    own = {path.relative_to(_SCRIPTS.parents[2]).as_posix(): path.read_text("utf-8") for path in paths}
    return {name: without_comments(name, text) for name, text in (own | pymysql_texts()).items()}


def _shipped(script: Path) -> str:
    return without_comments(script.name, script.read_text("utf-8"))


def container_user(flavor: Name) -> str | None:
    """Return the user for the entrypoint, if the image would not start it as root."""
    return "0" if flavor == "percona-xtradb-cluster" else None


def secret_file(
    name: str,
    role: str,
    content: pulumi.Input[str],
    salt: pulumi.Input[str],
    opts: pulumi.ResourceOptions,
) -> SwarmFile:
    """Return a secret of the members, such as `root_password`, at the path where their scripts read it."""
    return SwarmFile(
        f"{name}-{role.replace('_', '-')}",
        SwarmFileArgs(path=f"/run/secrets/galera_{role}", content=content, mode=0o400, salt=salt),
        opts,
    )
