"""Names the data of a stack that its backups do not contain."""

from galera_swarm.settings.model import StackConfig


def outside_backups(config: StackConfig) -> str:
    """Return a sentence for `galera-swarm check`; empty if the backups cover every enabled service."""
    backup, names = config.backup, config.servers.names
    has_uploads = backup.enabled and config.wordpress.uploads.kind == "volume"
    has_one_copy = backup.enabled and backup.to.kind == "directory" and not backup.mirror_server(names)
    data = {
        "the database (set backup.enabled)": not backup.enabled,
        f"everything once {backup.to.server or names[0]} is lost (set backup.to to a bucket)": has_one_copy,
        "WordPress's uploads": config.wordpress.enabled and not has_uploads,
        "etcd's keys": config.etcd.enabled,
        "Consul's key-value store": config.consul.enabled,
        "Aerospike's records": config.aerospike.enabled,
        "monitoring's history": config.monitoring.enabled,
    }
    listed = ", ".join(name for name, is_outside in data.items() if is_outside)
    return listed and f"This data is in no backup: {listed}. See docs/how-to/backup.md#what-is-in-no-backup"
