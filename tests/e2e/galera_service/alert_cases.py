"""Metric series with the alerts that they must fire."""

_MEMBERS = {f"{{instance='galera-{n}',server='db-{n}',job='member'}}": n for n in (1, 2, 3)}
_SERVERS = {f"{{server='db-{n}',job='server',manager='yes'}}": n for n in (1, 2, 3)}
_ETCD = {f"{{instance='etcd-{n}',server='db-{n}',job='etcd'}}": n for n in (1, 2, 3)}
_DISK = "{server='db-1',mountpoint='/disks/data',job='server'}"
_UUID = "{{instance='galera-{}',wsrep_cluster_state_uuid='{}',job='member'}}"
_STATUS = "mysql_global_status_wsrep_"
_WRITER = "haproxy_backend_active_servers{proxy='writer',server='db-1',job='load-balancer'}"
_ADDRESS = "galera_swarm_address_down{address='10.0.0.1:6446',host='db-1',job='checks'}"
_SITE = "haproxy_backend_active_servers{proxy='site',server='db-1',job='load-balancer'}"
_CONSUL = {f"{{instance='consul-{n}',job='consul'}}": n for n in (1, 2, 3)}
_MANAGER = "up{instance='alertmanager',server='db-1',job='alertmanager'}"
_UNTAKEN = "alertmanager_notifications_failed_total{integration='email',reason='other'}"
_STARTED = "process_start_time_seconds{instance='etcd-1',job='etcd'}"

_LATE = "galera_swarm_backup_late{{instance='monitoring-server-{}',what='{}'}}"
_FILE_TIME = (
    "node_textfile_mtime_seconds{{instance='monitoring-server-{}',file='/run/backup-figures/backup.prom'}}"
)
_PLANNED = "galera_swarm_planned_until_seconds{instance='monitoring-server-3'}"
_CLOCK = "galera_swarm_clock_seconds{instance='galera-1'}"
_AGENT = "{instance='monitoring-server-1'}"
_FAILED, _REPORTED = (
    f"galera_swarm_replication_failed{_AGENT}",
    _FILE_TIME.format(1).replace("backup.prom", "replication.prom"),
)
_REPLICATING = {f"galera_swarm_replication_agent{_AGENT}": "1x600", _FAILED: "0x600", _REPORTED: "0+60x600"}
#: Restarts at the minutes 552, 563, 574, 585 and 596.
_FIVE_RESTARTS = "0+60x551 " + "0+60x10 " * 5

#: Ten hours of a stack in which all is well, in Prometheus' notation: start+step x count.
WELL = {
    **{f"up{labels}": "1x600" for labels in (*_MEMBERS, *_SERVERS, *_ETCD)},
    "up{server='db-1',job='load-balancer'}": "1x600",
    _MANAGER: "1x600",
    _UNTAKEN: "2x600",
    **{f"mysql_up{labels}": "1x600" for labels in _MEMBERS},
    **{f"{_STATUS}cluster_status{labels}": "1x600" for labels in _MEMBERS},
    **{f"{_STATUS}cluster_size{labels}": "3x600" for labels in _MEMBERS},
    **{f"{_STATUS}local_state{labels}": "4x600" for labels in _MEMBERS},
    **{f"{_STATUS}flow_control_paused_ns{labels}": "0+1000000x600" for labels in _MEMBERS},
    **{f"mysql_galera_status_info{_UUID.format(n, 'a')}": "1x600" for n in (1, 2, 3)},
    **{f"etcd_server_has_leader{labels}": "1x600" for labels in _ETCD},
    _WRITER: "1x600",
    _SITE: "2x600",
    **{f"consul_server_isLeader{labels}": f"{int(n == 1)}x600" for labels, n in _CONSUL.items()},
    **{f"up{labels}": "1x600" for labels in _CONSUL},
    **{f"mysql_global_status_uptime{labels}": "0+60x600" for labels in _MEMBERS},
    _STARTED: "1000x600",
    _CLOCK: "5+60x600",
    f"node_filesystem_avail_bytes{_DISK}": "50x600",
    f"node_filesystem_free_bytes{_DISK}": "50x600",
    f"node_filesystem_size_bytes{_DISK}": "100x600",
    "etcd_mvcc_db_total_size_in_bytes{instance='etcd-1'}": "10x600",
    "etcd_server_quota_backend_bytes{instance='etcd-1'}": "100x600",
    "galera_swarm_certificate_end_seconds{certificate='etcd-1'}": "9000000x600",
    **{_LATE.format(n, what): "0x600" for n in (1, 2, 3) for what in ("backup", "log")},
    # One of them archives it.
    **{_LATE.format(n, "log"): "1x600" for n in (1, 3)},
    **{_FILE_TIME.format(n): "0+60x600" for n in (1, 2, 3)},
}


def series(metric: str, n: int) -> str:
    """Return the series of one member."""
    return f"{metric}{list(_MEMBERS)[n - 1]}"


def disk(*, avail: str, free: str) -> dict[str, str]:
    """Return a disk's series. avail: what users may still take. free: what is unused."""
    return {f"node_filesystem_avail_bytes{_DISK}": avail, f"node_filesystem_free_bytes{_DISK}": free}


def gone(*numbers: int) -> dict[str, str]:
    """Return the series of lost servers and of everything on them."""
    dead = [list(labels)[n - 1] for labels in (_SERVERS, _ETCD) for n in numbers]
    return {
        **{f"up{labels}": "0x600" for labels in dead},
        **{f"etcd_server_has_leader{list(_ETCD)[n - 1]}": "_x600" for n in numbers},
        **{series("mysql_up", n): "0x600" for n in numbers},
    }


def unanswered(mysql_up: str, up: str) -> dict[str, str]:
    """Return series in which no member has metrics of its own for the last ten minutes."""
    rest = {
        labels: f"{values.removesuffix('x600')}x590 _x10"
        for labels, values in WELL.items()
        if "'galera-" in labels
    }
    known = {
        f"{metric}{labels}": values
        for labels in _MEMBERS
        for metric, values in (("mysql_up", mysql_up), ("up", up))
    }
    return {**rest, **known}


#: No member accepts SQL, so there is no writer and no site.
_STANDSTILL = {**unanswered("1x590 0x10", "1x600"), _WRITER: "1x590 0x10", _SITE: "2x590 0x10"}

#: The series that differ from a healthy stack's, and the alerts after ten hours. "_" is a missing sample.
CASES: dict[str, tuple[dict[str, str], set[str]]] = {
    "all is well": ({}, set()),
    "a member down": (
        {
            series("mysql_up", 3): "1x500 0x100",
            series(f"{_STATUS}cluster_status", 3): "_x600",
            series(f"{_STATUS}cluster_size", 3): "_x600",
            **{series(f"{_STATUS}cluster_size", n): "3x500 2x100" for n in (1, 2)},
        },
        {"MemberDown", "ClusterTooSmall"},
    ),
    "a member that hangs": (
        {series("up", 3): "1x500 0x100", series("mysql_up", 3): "1x500 _x100"},
        {"MemberDown"},
    ),
    "the program that asks the members gone": (unanswered("1x590 _x10", "1x590 0x10"), {"MembersUnseen"}),
    "all members stopped": (_STANDSTILL, {"MemberDown", "NoPrimary", "NoWriter", "SiteDown"}),
    "a member that receives its data": (
        {series("mysql_up", 3): "0x600", series(f"{_STATUS}local_state", 2): "4x500 2x100"},
        set(),
    ),
    "a long prepare after an SST": (
        {series("mysql_up", 3): "0x600", "galera_swarm_sst_working{instance='galera-3'}": "1x600"},
        set(),
    ),
    "a prepare that hangs": (
        {series("mysql_up", 3): "0x600", "galera_swarm_sst_working{instance='galera-3'}": "1x580 _x20"},
        {"MemberDown"},
    ),
    "three failed transfers": ({"galera_swarm_sst_failures": "2x590 3x8 stale"}, {"TransferKeepsFailing"}),
    "sessions ended for memory": (
        {"galera_swarm_memory_short_age_seconds": "_x595 0+60x5"},
        {"SessionsEndedForMemory"},
    ),
    "sessions ended long ago": ({"galera_swarm_memory_short_age_seconds": "0+60x600"}, set()),
    "two failed transfers": ({"galera_swarm_sst_failures": "2x600"}, set()),
    "a member down for three minutes": ({series("mysql_up", 3): "1x597 0x3"}, set()),
    "no majority": ({series(f"{_STATUS}cluster_status", n): "0x600" for n in (1, 2, 3)}, {"NoPrimary"}),
    "another history": (
        {
            f"mysql_galera_status_info{_UUID.format(3, 'a')}": "_x600",
            f"mysql_galera_status_info{_UUID.format(3, 'b')}": "1x600",
        },
        {"TwoClusters"},
    ),
    "one history in two components": (
        {
            series(f"{_STATUS}cluster_size", 1): "1x600",
            **{series(f"{_STATUS}cluster_size", n): "2x600" for n in (2, 3)},
        },
        {"TwoClusters", "ClusterTooSmall"},
    ),
    **{
        f"{used} of 100 connections": (
            {
                series("mysql_global_status_threads_connected", 2): f"{used}x600",
                series("mysql_global_variables_max_connections", 2): "100x600",
            },
            alerts,
        )
        for used, alerts in ((80, set()), (81, {"ConnectionsRunningOut"}))
    },
    "a load balancer nearly full": (
        {
            f"haproxy_process_{name}_connections{{server='db-1',job='load-balancer'}}": f"{count}x600"
            for name, count in (("current", 1700), ("max", 2000))
        },
        {"ConnectionsRunningOut"},
    ),
    "a donor all day": ({series(f"{_STATUS}local_state", 2): "2x600"}, {"DonorForLong"}),
    "half of the time paused": (
        {series(f"{_STATUS}flow_control_paused_ns", 2): "0+30000000000x600"},
        {"WritesWait"},
    ),
    "nobody takes writes": ({_WRITER: "0x600"}, {"NoWriter"}),
    "no replica of the site answers": ({_SITE: "0x600"}, {"SiteDown"}),
    "a new site whose images are pulled": ({_SITE: "_x560 0x40"}, set()),
    "a new site that answered once": ({_SITE: "_x560 0x10 1x10 0x20"}, {"SiteDown"}),
    "two of Consul's servers gone, the leader among them": (
        {
            **{f"up{labels}": "0x600" for labels in list(_CONSUL)[:2]},
            **{f"consul_server_isLeader{labels}": "_x600" for labels in list(_CONSUL)[:2]},
        },
        {"ConsulWithoutLeader"},
    ),
    "a program that ends every ten minutes": (
        {_STARTED: "1000x560 2000x10 3000x10 4000x10 5000x10"},
        {"KeepsRestarting"},
    ),
    "a member that was restarted for three changes": (
        {series("mysql_global_status_uptime", 2): "0+60x560 0+60x10 0+60x10 0+60x20"},
        set(),
    ),
    "a member that ends every ten minutes": (
        {series("mysql_global_status_uptime", 2): "0+60x540 " + "0+60x10 " * 6},
        {"KeepsRestarting"},
    ),
    "a member restarted by five planned changes": (
        {
            series("mysql_global_status_uptime", 2): _FIVE_RESTARTS,
            # Each is scraped only after its restart, and ends two minutes later.
            _PLANNED: "_x553 33300x10 33960x10 34620x10 35280x10 35940x10",
        },
        set(),
    ),
    "a member that keeps restarting after one planned change": (
        {series("mysql_global_status_uptime", 2): _FIVE_RESTARTS, _PLANNED: "_x551 33300x50"},
        {"KeepsRestarting"},
    ),
    "a program that is down for minutes between its restarts": (
        {_STARTED: "1000x545 _x8 2000x2 _x8 3000x2 _x8 4000x2 _x8 5000x20"},
        {"KeepsRestarting"},
    ),
    "a server gone": (gone(3), {"ServerSilent", "MemberDown"}),
    "two managers gone": (
        gone(2, 3),
        {"ServerSilent", "SwarmWithoutQuorum", "MemberDown", "EtcdWithoutQuorum"},
    ),
    "the programs that watch two servers gone": (
        {f"up{labels}": "1x500 0x100" for labels in list(_SERVERS)[1:]},
        {"ServerUnseen"},
    ),
    "such a program gone for half an hour": ({f"up{list(_SERVERS)[2]}": "1x570 0x30"}, set()),
    "such a program gone, and then the member": (
        {f"up{list(_SERVERS)[2]}": "1x500 0x100", series("mysql_up", 3): "1x590 0x10"},
        {"ServerUnseen", "MemberDown"},
    ),
    "a backup overdue, as those say who are there": (
        {
            **{_LATE.format(n, "backup"): "1x600" for n in (1, 2)},
            _FILE_TIME.format(3): "0x600",
        },
        {"BackupOverdue"},
    ),
    "a backup overdue, and planned work long ago": (
        {
            **{_LATE.format(n, "backup"): "1x600" for n in (1, 2, 3)},
            **{_FILE_TIME.format(n).replace("backup.prom", "planned.prom"): "0x600" for n in (1, 2, 3)},
        },
        {"BackupOverdue"},
    ),
    "a restore test that failed": (
        {_LATE.replace("late", "failed").format(1, "proof"): "0x590 1x10"},
        {"RestoreTestFailed"},
    ),
    **{
        f"{what}: {state}": ({_LATE.replace("late", state).format(1, what): "0x590 1x10"}, {alert})
        for what, state, alert in (
            ("backup", "failed", "BackupKeepsFailing"),
            ("cleanup", "failed", "BackupKeepsFailing"),
            ("log", "failed", "ArchiveHasGap"),
            ("copy", "warning", "BackupCopyStale"),
        )
    },
    "a clock ahead": ({_CLOCK: "86400+60x600"}, {"ClockSkew"}),
    "a clock behind": ({_CLOCK: "-90+60x600"}, {"ClockSkew"}),
    "replication runs": (_REPLICATING, set()),
    "replication has failed": ({**_REPLICATING, _FAILED: "0x590 1x10"}, {"ReplicationStopped"}),
    "no agent replicates": ({**_REPLICATING, _FAILED: "0x590 _x10"}, {"ReplicationStopped"}),
    "the replicating agent hangs": ({**_REPLICATING, _REPORTED: "0x600"}, {"ReplicationStopped"}),
    "replication lags": (
        {**_REPLICATING, f"galera_swarm_replication_lag_seconds{_AGENT}": "0x580 90x20"},
        {"ReplicationLagging"},
    ),
    "the backup of the uploads fails": (
        {_LATE.format(1, "uploads"): "0x600", _LATE.format(1, "uploads").replace("late", "failed"): "1x600"},
        {"BackupOverdue"},
    ),
    "no word of any agent": (
        {_FILE_TIME.format(n): "0x600" for n in (1, 2, 3)},
        {"BackupOverdue"},
    ),
    "a table that differs": (
        {"galera_swarm_schema_differs{object='table t',members='galera-3'}": "_x590 1x10"},
        {"MembersDiffer"},
    ),
    "a member voted out, not acknowledged": (
        {"galera_swarm_voted_out_seconds{instance='galera-1',statement='DROP VIEW v'}": "60x600"},
        {"MemberVotedOut"},
    ),
    "a long ALTER TABLE": (
        {"galera_swarm_blocking_ddl_seconds{statement='ALTER TABLE t FORCE'}": "_x599 40x1"},
        {"SchemaChangeBlocksWrites"},
    ),
    "writes that do not commit": (
        {"galera_swarm_writes_blocked_seconds{member='galera-2',cause='a lock'}": "_x599 40x1"},
        {"WritesBlocked"},
    ),
    "a limit used up": ({"galera_swarm_limit_used_up{member='galera-1'}": "20x600"}, {"LimitUsedUp"}),
    "cluster-checks gone": ({"up{job='checks'}": "1x580 0x20"}, {"ClusterUnchecked"}),
    "rows not compared for a week": (
        {"galera_swarm_check_overdue{what='rows'}": "1x600"},
        {"ClusterUnchecked"},
    ),
    "Alertmanager gone": ({_MANAGER: "1x590 0x10"}, {"AlertsUnsent"}),
    "nobody takes the mail": ({_UNTAKEN: "0x580 1x4 2x4 3x4 4x4"}, {"AlertsUnsent"}),
    "nobody took the mail for a while": ({_UNTAKEN: "0x560 1x4 2x4 3x29"}, set()),
    "a full disk": (disk(avail="9x600", free="9x600"), {"DiskFillsUp"}),
    "no inodes": (
        {f"node_filesystem_files_free{_DISK}": "9x600", f"node_filesystem_files{_DISK}": "100x600"},
        {"DiskFillsUp"},
    ),
    "btrfs counts no inodes": (
        {f"node_filesystem_files_free{_DISK}": "0x600", f"node_filesystem_files{_DISK}": "0x600"},
        set(),
    ),
    "a server that stopped reporting its checks": (
        {"node_textfile_mtime_seconds{server='db-1',file='/run/planned-figures/server.prom'}": "0x600"},
        {"ServerAtRisk"},
    ),
    "a server that forwards no packets": (
        {"galera_swarm_server_fact{server='db-1',key='ip-forward',value='0'}": "1x600"},
        {"ServerNeedsRepair"},
    ),
    "a disk with much that is kept back": (disk(avail="9x600", free="60x600"), set()),
    "full tomorrow": (disk(avail="75-0.07x600", free="75-0.07x600"), {"DiskFillsUp"}),
    "a load balancer gone": ({"up{server='db-1',job='load-balancer'}": "0x600"}, {"LoadBalancerDown"}),
    "two of etcd's members gone": (
        {
            **{f"up{labels}": "0x600" for labels in list(_ETCD)[1:]},
            **{f"etcd_server_has_leader{labels}": "_x600" for labels in list(_ETCD)[1:]},
        },
        {"EtcdWithoutQuorum"},
    ),
    "an address that clients cannot reach": ({_ADDRESS: "_x590 1x10"}, {"AddressDown"}),
    "an address during a restart": ({_ADDRESS: "_x599 1x1"}, set()),
    "the address of a load balancer that is down": (
        {_ADDRESS: "1x600", "up{server='db-1',job='load-balancer'}": "0x600"},
        {"LoadBalancerDown"},
    ),
    "Aerospike almost full": ({"galera_swarm_aerospike_data_used_percent": "60x600"}, {"AerospikeFillsUp"}),
    "two clusters of Aerospike": (
        {
            f"{metric}{{job='aerospike',instance='aerospike-{n}'}}": "1x600"
            for metric in ("up", "galera_swarm_aerospike_cluster_size")
            for n in (1, 2)
        },
        {"AerospikeNodeDown"},
    ),
    "etcd almost full": ({"etcd_mvcc_db_total_size_in_bytes{instance='etcd-1'}": "81x600"}, {"EtcdFillsUp"}),
    "a certificate near its end": (
        {"galera_swarm_certificate_end_seconds{certificate='etcd-1'}": "2000000x600"},
        {"CertificateEnds"},
    ),
}
