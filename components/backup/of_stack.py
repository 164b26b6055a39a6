"""Declares a stack's backups from its settings, and exports their outputs."""

from collections.abc import Sequence
from typing import cast

import pulumi

from components.backup.component import MIRROR_AGENT, UPLOADS_AGENT, Backup, BackupArgs, agent_name
from components.galera import Cluster
from components.galera.ordered import Galera
from components.galera.tls import trusted_by_own_clients
from components.infrastructure import Infrastructure
from galera_swarm.settings import Settings
from galera_swarm.settings.model.backup import BackupStore


def declare_backup(
    infra: Infrastructure,
    galera: Cluster,
    deployed: pulumi.StackReference,
    after: Sequence[pulumi.Resource] = (),
    uploads: tuple[str, str] | None = None,
) -> Backup | None:
    """Declare the backup agents, which start once the members are Synced.

    deployed: the stack as last deployed. after: what the agents and their first backup wait for.
    uploads: the server and the name of WordPress's uploads volume.
    """
    settings, section = infra.settings, infra.settings.backup
    if not section.enabled:
        _export_last_outputs(deployed)
        return None
    database = settings.database
    ordered = cast("Galera", galera)  # the settings refuse the other mode
    member_servers = [member.server.name for member in settings.members]
    store_host = section.to.server or settings.servers[0].name
    source = section.restore_from
    source_host = (source.server or settings.servers[0].name) if source and source.kind == "directory" else ""
    before = _dependencies(settings, ordered, after)
    backup = Backup(
        "backup",
        BackupArgs(
            cluster_name=database.cluster_name,
            hosts=[infra.hosts[name] for name in member_servers],
            members=[member.name for member in settings.members],
            files=ordered.files,
            image=ordered.image,
            tool_image=infra.pinned("backup", section.image),
            agent_image=infra.pinned("backup-agent", section.agent_image),
            store_image=infra.pinned("backup-store", section.store_image),
            store=section.to,
            store_host=infra.hosts[store_host],
            mirror_host=infra.hosts.get(section.mirror_server(settings.config.servers.names)),
            managers=infra.managers,
            network_id=infra.network.network_id,
            search_domains=infra.search_domains,
            schedule=section.times[0],
            verify=section.times[1],
            keep=section.keep,
            memory_mb=section.memory_mb,
            password=section.password.get_secret_value() if section.password else None,
            former=deployed.get_output("backupPassword"),
            authority=trusted_by_own_clients(infra),
            issuer=infra.authority if section.to.kind == "directory" or source_host else None,
            figures=settings.monitoring.enabled,
            source=source,
            source_host=infra.hosts.get(source_host),
            database=[galera, *after],
            uploads=(infra.hosts[uploads[0]], uploads[1]) if uploads else None,
        ),
        pulumi.ResourceOptions.merge(infra.on_swarm, pulumi.ResourceOptions(depends_on=before)),
    )
    _export(settings, backup, store_host, source_host, uploads[0] if uploads else "")
    return backup


def _dependencies(
    settings: Settings, galera: Galera, after: Sequence[pulumi.Resource]
) -> list[pulumi.Resource]:
    """Return what the whole component waits for. On newly ordered servers it can start before the cluster."""
    # On all but newly ordered servers, Docker may restart before each member changes.
    is_new = not settings.config.servers.existing and settings.lacks("galera-swarm:server:Server")
    return [galera.services[settings.members[0].name]] if is_new else [galera, *after]


def _export_last_outputs(deployed: pulumi.StackReference) -> None:
    """Keep the repository's location and password while backups are disabled, so that it stays readable."""
    former = deployed.get_output("backup")
    pulumi.export("backup", former.apply(lambda last: {**last, "agents": []} if last else None))
    pulumi.export("backupPassword", deployed.get_output("backupPassword"))


def _export(settings: Settings, backup: Backup, store_host: str, source_host: str, uploads_host: str) -> None:
    """Export `backup`, for the commands, and its password. `ownPassword` means that it was generated."""
    section, source = settings.backup, settings.backup.restore_from
    where = section.to.path if section.to.kind == "directory" else section.to.bucket
    pulumi.export(
        "backup",
        {
            "agents": [
                {
                    "member": member.name,
                    "server": member.server.name,
                    "service": agent_name(member.server.number),
                }
                for member in settings.members
            ],
            "kind": section.to.kind,
            "place": f"{store_host}:{where}" if section.to.kind == "directory" else where,
            **_mirror(settings),
            "ownPassword": section.password is None,
            **({"passwordStored": True} if section.password_stored else {}),
            **({"restoreFrom": _place(source, source_host)} if source else {}),
            **({"uploads": {"server": uploads_host, "service": UPLOADS_AGENT}} if uploads_host else {}),
        },
    )
    pulumi.export("backupPassword", pulumi.Output.secret(backup.password))


def _mirror(settings: Settings) -> dict[str, dict[str, str]]:
    """Return the output `mirror`, if there is one: its server, and the agent that pulls it."""
    server = settings.backup.mirror_server(settings.config.servers.names)
    agents = {member.server.name: agent_name(member.server.number) for member in settings.members}
    return {"mirror": {"server": server, "service": agents.get(server, MIRROR_AGENT)}} if server else {}


def _place(source: BackupStore, host: str) -> str:
    return f"{host}:{source.path}" if host else f"{source.bucket}/{source.prefix.strip('/')}".rstrip("/")
