"""Names the data of a stack that its backups do not contain."""

from galera_swarm.settings.model import StackConfig


def outside_backups(config: StackConfig) -> str:
    """Return a sentence for `galera-swarm check`; empty if the backups cover every enabled service."""
    uploads, store, first = config.wordpress.uploads, config.backup.to, config.servers.names[0]
    has_uploads = config.wordpress.enabled and config.backup.enabled and uploads.kind == "volume"
    server = uploads.server or first
    data = {
        "the database (set backup.enabled)": not config.backup.enabled,
        "WordPress's uploads": config.wordpress.enabled and not has_uploads,
        f"WordPress's uploads once {server} is lost (it also has the repository: set backup.to)": (
            has_uploads and store.kind == "directory" and (store.server or first) == server
        ),
        "etcd's keys": config.etcd.enabled,
        "Consul's key-value store": config.consul.enabled,
        "Aerospike's records": config.aerospike.enabled,
        "monitoring's history": config.monitoring.enabled,
    }
    names = ", ".join(name for name, is_outside in data.items() if is_outside)
    return names and f"This data is in no backup: {names}. See docs/how-to/backup.md#what-is-in-no-backup"
