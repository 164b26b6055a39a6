"""The optional configuration keys, by whether they affect an object in the swarm.

Keys that do are set in a running stack, where anything that Docker normalises or adds shows up as a spurious
change. `tests/unit/settings/test_docker_keys.py` checks these tables against the model, so a new key has to
be added to one of them.
"""

from collections.abc import Mapping
from typing import Any

from galera_swarm.settings.model import StackConfig

_DEFAULT = StackConfig()

#: The sections of a stack with every service, on three servers. A value is the default only if the sandbox
#: supports no other.
REACHING: Mapping[str, Mapping[str, Any]] = {
    "servers": {"count": 3, "hostnamePrefix": "full"},
    "swarm": {"managers": 3},
    "network": {
        "name": "tried",
        "subnet": "172.16.100.0/24",
        "gateway": "172.16.100.9",
        "attachable": False,
        "mtu": 1400,
    },
    "database": {
        "mode": "ordered",
        "flavor": "mariadb",
        "image": _DEFAULT.database.effective_image,
        "members": 3,
        "clusterName": "shop",
        "writers": "one",
        "port": 3316,
        "myCnf": "[mariadb]\nslow_query_log_file = tried.log\n",
        "memoryMb": 1024,
        "bufferPoolMb": 128,
        "autoSize": True,
        "gcacheMb": 64,
        "failureDetection": "tolerant",
        "maxConnections": 99,
        "slowLog": True,
        "auditLog": True,
        "tls": {"clients": "optional", "members": "required"},
        "rootPassword": "tried-in-a-running-stack",
    },
    "etcd": {
        "enabled": True,
        "members": 3,
        "image": _DEFAULT.etcd.image,
        "clientPort": 2479,
        "peerPort": 2480,
        "quotaMb": 1024,
        "compactionHours": 2,
        "memoryMb": 512,
    },
    "loadBalancer": {
        "enabled": True,
        "image": _DEFAULT.load_balancer.image,
        "writerPort": 6546,
        "readerPort": 6547,
        "statsPort": 8405,
        "maxConnections": 500,
        "readerBalance": "leastconn",
        "clientAddress": True,
        "statsPassword": "tried-in-a-running-stack",
    },
    "aerospike": {
        "enabled": True,
        "image": _DEFAULT.aerospike.image,
        "agentImage": _DEFAULT.aerospike.agent_image,
        "clusterName": "records",
        "replicas": 2,
        "port": 3010,
        "memoryMb": 2048,
        "discoverySeconds": 7,
        "namespaces": [
            {
                "name": "test",
                "storage": "device",
                "sizeMb": 600,
                "replicationFactor": 2,
                "defaultTtlSeconds": 86400,
            }
        ],
    },
    "wordpress": {
        "enabled": True,
        "image": _DEFAULT.wordpress.image,
        "replicas": 3,
        "port": 8081,
        "public": True,
        "url": "http://blog.sandbox.test",
        "database": "blog",
        "tablePrefix": "blog_",
        "extraConfig": "define('WP_POST_REVISIONS', 20);",
        "memoryMb": 512,
        "reachesOut": False,
        "uploads": {"kind": "volume", "server": "full-1"},
    },
    "consul": {
        "enabled": True,
        "servers": 3,
        "image": _DEFAULT.consul.image,
        "datacenter": "tried",
        "domain": "tried",
        "recursors": ["10.141.0.2"],
        "ports": {"dns": 53, "http": 8510, "https": 8511, "rpc": 8310, "gossip": 8311},
    },
    "backup": {
        "enabled": True,
        "schedule": "30 4 * * sun",
        "verify": "@monthly",
        "keep": {"last": 2, "daily": 3, "weekly": 0, "monthly": 1},
        "to": {"kind": "directory", "server": "full-2", "path": "/srv/backups/shop"},
        "password": "tried-in-a-running-stack",
        "passwordStored": True,
        "image": _DEFAULT.backup.image,
        "storeImage": _DEFAULT.backup.store_image,
        "agentImage": _DEFAULT.backup.agent_image,
        "memoryMb": 640,
    },
    "monitoring": {
        "enabled": True,
        "server": "full-3",
        "port": 9190,
        "password": "tried-in-a-running-stack",
        "keepDays": 3,
        "keepGb": 2,
        "rules": "groups:\n- name: mine\n  rules:\n  - {alert: Mine, expr: up == 0}\n",
        "memoryMb": 256,
        "image": _DEFAULT.monitoring.image,
        "memberImage": _DEFAULT.monitoring.member_image,
        "serverImage": _DEFAULT.monitoring.server_image,
        "alertImage": _DEFAULT.monitoring.alert_image,
        "grafanaImage": _DEFAULT.monitoring.grafana_image,
        "grafana": {"enabled": True, "port": 3100, "memoryMb": 256},
        "alerts": {
            "port": 9193,
            # A test that deploys monitoring replaces it with the address of its fake receiver.
            "webhook": "http://10.141.0.2:5000/nobody",
        },
    },
}

#: Keys that also affect an object, but conflict with the values above or with the sandbox; and why.
APART: Mapping[str, str] = {
    "network.encrypted": "needs a kernel with ESP",
    "database.storage": "mode homogeneous: galera_stack/test_homogeneous_changes.py",
    "database.groups[].port": "mode homogeneous: galera_stack/test_homogeneous_changes.py",
    **{
        f"database.tls.{key}": "needs an authority outside the stack: galera_stack/test_certificates.py"
        for key in ("certificate", "serverName", "key", "authority")
    },
    **{
        f"servers.existing[].{key}": "takes the place of the cloud: test_existing_servers.py"
        for key in ("port", "user", "keyFile", "jumpHost", "hostKey", "privateIp", "dataDisk", "datacenter")
    },
    **dict.fromkeys(
        ("servers.datacenters", "servers.overrides.<name>.datacenter", "database.datacenterAware"),
        "needs several datacenters",
    ),
    **{
        f"database.replicateFrom.{key}": "needs a source: services/test_standby.py"
        for key in ("port", "databases")
    },
    "database.queryStatistics": "is switched on in a running stack: services/test_diagnosis.py",
    **{
        f"monitoring.alerts.{key}": "needs a receiver of that kind: services/test_diagnosis.py"
        for key in ("slack", "discord", "teams", "pagerDuty")
    },
    "loadBalancer.virtualIp": "needs an address of its own: address/test_virtual_ip.py",
    "database.monitorPassword": "needs data that `down` has kept: test_existing_servers.py",
    "wordpress.uploads.nfsServer": "needs an NFS server",
    "wordpress.uploads.nfsPath": "needs an NFS server",
    "wordpress.uploads.nfsOptions": "needs an NFS server",
    "wordpress.uploads.s3Bucket": "needs a bucket",
    "wordpress.uploads.s3Region": "needs a bucket",
    "wordpress.uploads.s3Endpoint": "needs a bucket",
    "wordpress.uploads.s3PublicUrl": "needs a bucket",
    "wordpress.uploads.s3Acl": "needs a bucket",
    "wordpress.uploads.s3AccessKey": "needs a bucket",
    "wordpress.uploads.s3SecretKey": "needs a bucket",
    **{
        f"backup.restoreFrom.{key}": "needs another stack's repository: backups/test_clone.py"
        for key in (
            *("kind", "server", "path", "password", "clusterName", "endpoint", "bucket", "prefix"),
            *("region", "caCertificate", "accessKey", "secretKey"),
        )
    },
    "backup.to.endpoint": "needs a bucket",
    "backup.to.bucket": "needs a bucket",
    "backup.to.prefix": "needs a bucket",
    "backup.to.region": "needs a bucket",
    "backup.to.caCertificate": "needs a bucket",
    "backup.to.accessKey": "needs a bucket",
    "backup.to.secretKey": "needs a bucket",
    **{
        f"monitoring.alerts.mail.{key}": "needs a mail server: galera_service/test_monitoring.py"
        for key in ("to", "sender", "server", "user", "password", "tls")
    },
}


def merged(config: Mapping[str, Any], further: Mapping[str, Any]) -> dict[str, Any]:
    """Return a configuration with another one's keys merged over it."""
    return {
        **config,
        **{
            key: merged(config[key], value)
            if isinstance(value, Mapping) and isinstance(config.get(key), Mapping)
            else value
            for key, value in further.items()
        },
    }
