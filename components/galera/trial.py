"""Validates the members' configuration by starting a throwaway server with it, before any member changes."""

from collections.abc import Sequence

import pulumi

from components.galera.cluster_args import ClusterArgs
from components.galera.member_files import INSIDE, TRIAL, script_texts
from components.galera.script_bundle import bundle
from galera_swarm.settings.flavors import Name
from galera_swarm.settings.sizing import GCACHE, REDO_LOG
from providers.galera import MemberVolume, TriedConfiguration, TriedConfigurationArgs
from providers.galera.tried_configuration import WITHOUT_TLS

#: The scripts that write a configuration and initialise a data directory.
_NEEDED = ("member.sh", "flavor.sh", "server.sh", "birth.sh", "scripts.sh")
#: The server only has to start, and the running member may leave little memory.
_BUFFER_POOL_MB = 32


def tried(
    name: str, cluster: ClusterArgs, members: Sequence[MemberVolume], parent: pulumi.Resource
) -> TriedConfiguration:
    """Return the check that mariadbd accepts the configuration.

    Whatever (re)starts a member must depend on it. members: each member's name, SSH login and data volume.
    """
    # With derived sizes, these files would take gigabytes beside those of the running member.
    options = {name: value for name, value in cluster.options.items() if name not in (REDO_LOG, GCACHE)}
    settings = {"GALERA_CLUSTER_NAME": "trial", "GALERA_MEMBER": "trial", **options}
    return TriedConfiguration(
        f"{name}-configuration",
        TriedConfigurationArgs(
            members=members,
            image=cluster.image,
            scripts=trial_scripts(cluster.flavor),
            my_cnf=cluster.my_cnf,
            settings={**settings, "GALERA_BUFFER_POOL_MB": str(_BUFFER_POOL_MB)},
            past=cluster.upgrade_past,
            absent=cluster.absent,
            backed_up=cluster.backed_up,
            tls=cluster.tls.restart_settings if cluster.tls else WITHOUT_TLS,
            proxied_from=cluster.proxied_from,
            accounts=[[*account] for account in cluster.init_scripts.accounts]
            if cluster.proxied_from
            else None,
        ),
        pulumi.ResourceOptions(parent=parent),
    )


def trial_scripts(flavor: Name) -> str:
    """Return the bundle that runs the validation inside the image (services/galera/server/trial)."""
    texts = script_texts(flavor)
    return bundle({name: texts[name] for name in (TRIAL, *_NEEDED)}, into=INSIDE, start=TRIAL)
