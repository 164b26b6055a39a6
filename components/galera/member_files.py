"""The files in a member's container, in both modes: scripts, the user's my.cnf and passwords."""

from collections.abc import Mapping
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
PROGRAM, _LIBRARY = f"{INSIDE}.sh", f"{INSIDE}-library.sh"
#: Only a last resort: a member itself kills a shutdown that makes no progress.
STOP_GRACE = "6h"
#: Lets the supervisor, and the server's thread that ends sessions for memory, run before busy sessions do.
#: The server, which does not run as root, does not have it.
CAPABILITIES = ("CAP_SYS_NICE",)
_SERVICES = Path(__file__).resolve().parents[2] / "galera_swarm" / "services"
#: The supervisor, and the agents' modules that it imports.
_SUPERVISOR = (
    "supervisor/**/*.py",
    "supervisor/**/*.sql",
    *(
        f"agent_common/{name}.py"
        for name in ("client_options", "dumps", "login", "orders", "quoting", "session", "waiting")
    ),
)
#: This validates a configuration. It is not shipped to members, so a change of its code restarts none.
TRIAL = "galera_swarm/services/supervisor/trial.py"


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
) -> MemberFiles:
    """Declare the files of a cluster's members.

    tried: the check that mariadbd accepts `cluster.my_cnf`. A refused one never becomes a Docker config, so
    reverting the setting leaves everything as it was.
    """
    child = pulumi.ResourceOptions(parent=parent)

    def password(role: str, kept: pulumi.Input[str] | None = None) -> pulumi.Output[str]:
        args = RandomPasswordArgs(initial=None if kept is None else pulumi.Output.secret(kept))
        return RandomPassword(f"{name}-{role}-password", args, child).result

    given = cluster.root_password
    root = password("root") if given is None else pulumi.Output.secret(given)
    salt = password("file-salt")
    files = [SwarmFile(f"{name}-{end}", args, child) for end, args in member_bundles().items()]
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


@cache
def script_texts() -> dict[str, str]:
    """Return the scripts in `services/galera` by name, without comments."""
    scripts = filter(Path.is_file, (_SERVICES / "galera").iterdir())
    return {script.name: without_comments(script.name, script.read_text("utf-8")) for script in scripts}


@cache
def supervisor_texts() -> dict[str, str]:
    """Return the supervisor's files by their paths in a container, without comments."""
    paths = [path for pattern in _SUPERVISOR for path in _SERVICES.glob(pattern)]
    own = {path.relative_to(_SERVICES.parents[1]).as_posix(): path.read_text("utf-8") for path in paths}
    return {name: without_comments(name, text) for name, text in own.items()}


@cache
def member_bundles() -> Mapping[str, SwarmFileArgs]:
    """Return the two files that unpack a member's program into INSIDE, by the ends of their names."""
    own = {name: text for name, text in (script_texts() | supervisor_texts()).items() if name != TRIAL}
    program = bundle(own, into=INSIDE, start="entrypoint", first=_LIBRARY)
    return {
        "scripts": SwarmFileArgs(path=PROGRAM, content=program, mode=0o555),
        "library": SwarmFileArgs(path=_LIBRARY, content=bundle(pymysql_texts(), into=INSIDE)),
    }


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
    """Return a secret of the members, such as `root_password`, at the path where a member reads it."""
    return SwarmFile(
        f"{name}-{role.replace('_', '-')}",
        SwarmFileArgs(path=f"/run/secrets/galera_{role}", content=content, mode=0o400, salt=salt),
        opts,
    )
