"""Everything that the members' image is given, in both modes: scripts, the user's settings, passwords."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import pulumi

from components.galera.cluster_args import ClusterArgs
from components.galera.script_bundle import bundle
from components.galera.script_comments import without_comments
from components.swarm_file import SwarmFile, SwarmFileArgs
from providers.secrets import RandomPassword, RandomPasswordArgs
from settings.flavors import Name

#: Where the scripts lie inside the container, once PROGRAM, with which it starts, has unpacked them.
INSIDE = "/opt/galera-swarm"
PROGRAM = f"{INSIDE}.sh"
#: Directories with a flavor's own scripts; MariaDB's are the ones that others stand in the place of.
_OF_FLAVOR: Mapping[Name, tuple[str, ...]] = {"mariadb": (), "percona-xtradb-cluster": ("percona",)}
_SCRIPTS = Path(__file__).resolve().parents[2] / "services" / "galera"
#: How a member starts where backups are taken.
_BESIDE = _SCRIPTS.parent / "backup" / "member" / "beside"
#: Tries a configuration. Members go without it, so that a change of it restarts none.
TRIAL = "trial"


@dataclass(frozen=True, kw_only=True)
class MemberFiles:
    """The files themselves, and the secrets that other services need."""

    files: list[SwarmFile]
    root_password: pulumi.Output[str]
    exchange_token: pulumi.Output[str]
    salt: pulumi.Output[str]
    """For further secret files of the same members."""


def member_files(
    name: str,
    cluster: ClusterArgs,
    *,
    parent: pulumi.Resource,
    tried: pulumi.Resource,
    instead: Sequence[str] = (),
) -> MemberFiles:
    """The files of the members of one cluster.

    tried: the proof that the server takes `cluster.my_cnf`. One that it refuses is not made a file, so that
        whoever takes it back finds everything as it was.
    instead: directories below `services/galera` whose scripts come on top of the others, or in the place of
        those of the same name.
    """
    child = pulumi.ResourceOptions(parent=parent)

    def password(role: str, kept: pulumi.Input[str] | None = None) -> pulumi.Output[str]:
        args = RandomPasswordArgs(initial=None if kept is None else pulumi.Output.secret(kept))
        return RandomPassword(f"{name}-{role}-password", args, child).result

    given = cluster.root_password
    root = password("root") if given is None else pulumi.Output.secret(given)
    salt = password("file-salt")
    texts, start = script_texts(cluster.flavor, instead), "entrypoint"
    del texts[TRIAL]
    if cluster.backed_up:
        texts, start = {**texts, _BESIDE.name: _shipped(_BESIDE)}, _BESIDE.name
    files = [
        SwarmFile(
            f"{name}-scripts",
            SwarmFileArgs(path=PROGRAM, content=bundle(texts, into=INSIDE, start=start), mode=0o555),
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
    return MemberFiles(files=files, root_password=root, exchange_token=secrets["exchange_token"], salt=salt)


def script_texts(flavor: Name, instead: Sequence[str] = ()) -> dict[str, str]:
    """Everything in `services/galera`, by name and without comments; see `member_files`."""
    scripts = {
        script.name: script
        for directory in (_SCRIPTS, *(_SCRIPTS / one for one in (*_OF_FLAVOR[flavor], *instead)))
        for script in directory.iterdir()
        if script.is_file() and script.suffix != ".md"
    }
    return {script: _shipped(path) for script, path in scripts.items()}


def _shipped(script: Path) -> str:
    return without_comments(script.name, script.read_text())


def container_user(flavor: Name) -> str | None:
    """As whom the members' entrypoint starts, where the image would not have it start as root."""
    return "0" if flavor == "percona-xtradb-cluster" else None


def secret_file(
    name: str,
    role: str,
    content: pulumi.Input[str],
    salt: pulumi.Input[str],
    opts: pulumi.ResourceOptions,
) -> SwarmFile:
    """A secret of the members, such as `root_password`, where they look for it."""
    return SwarmFile(
        f"{name}-{role.replace('_', '-')}",
        SwarmFileArgs(path=f"/run/secrets/galera_{role}", content=content, mode=0o400, salt=salt),
        opts,
    )
