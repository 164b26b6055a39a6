"""Validates the members' configuration by starting a throwaway server with it, before any member changes."""

import re
from collections.abc import Sequence
from functools import cache

import pulumi

from components.galera.cluster_args import ClusterArgs
from components.galera.member_files import INSIDE, supervisor_texts
from components.galera.script_bundle import bundle
from galera_swarm.settings.sizing import GCACHE, REDO_LOG
from providers.galera import MemberVolume, TriedConfiguration, TriedConfigurationArgs
from providers.galera.tried_configuration import WITHOUT_TLS
from providers.python_copy import PYTHON_DIRECTORY

#: The modules that write a configuration and initialise a data directory. A change to one repeats the trial.
_NEEDED = re.compile(
    r".*/(flavors/.*|(trial|time_zones|programs|priority|kernel|counters|log|server_log|member|settings|volume"
    r"|run_files|client_options|dumps|login)\.py)"
)
_START = f"""#!/bin/bash
PYTHONPATH={INSIDE} exec {PYTHON_DIRECTORY}/python -S -B -P -X utf8 -m galera_swarm.services.supervisor.trial
"""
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
            scripts=trial_scripts(),
            python_image=cluster.python_image,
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


@cache
def trial_scripts() -> str:
    """Return the bundle that runs the validation inside the image (services/supervisor/trial.py)."""
    texts = {name: text for name, text in supervisor_texts().items() if _NEEDED.fullmatch(name)}
    return bundle(texts | {"trial": _START}, into=INSIDE, start="trial")
