# Alerts only for what needs a person. `help` names the runbook section.
groups:
  - name: knowledge
    rules:
      # A server counts as reachable if any target on it answers over the swarm's network. Consul does not count: it
      # uses the host's network, and answers even if Docker is frozen.
      - record: galera_swarm_server_answers
        expr: max by (server) (up{job=~"server|load-balancer|etcd|prometheus", server!=""} or mysql_up)
      # `up`, `restore` and `patch` renew this while they run (operations/planned_work.py).
      - record: galera_swarm_planned_work
        expr: max(last_over_time(galera_swarm_planned_until_seconds[15m])) > time()
      # For each program, a value that falls only when it restarts.
      - record: galera_swarm_falls_on_restart
        expr: -process_start_time_seconds or -haproxy_process_start_time_seconds or mysql_global_status_uptime
      # One sample for each restart, evaluated a minute later, when any planned work has been scraped.
      - record: galera_swarm_unplanned_restart
        expr: >-
          galera_swarm_falls_on_restart offset 1m < last_over_time(galera_swarm_falls_on_restart[1h] offset 61s)
          unless on () galera_swarm_planned_work
      # As `df` counts: space that is reserved, for root or by a quota, is neither used nor available.
      - record: galera_swarm_disk_left
        expr: >-
          node_filesystem_avail_bytes
          / (node_filesystem_size_bytes - node_filesystem_free_bytes + node_filesystem_avail_bytes)
      # The checks of client/server_checks.py that no other alert covers, on the same facts (components/host/shell/survey.sh).
      - record: galera_swarm_server_problem
        labels: {check: firewall}
        expr: >-
          max by (server) (galera_swarm_server_fact{key="closes"})
          unless on (server) galera_swarm_server_fact{key="table"}
          unless on (server) galera_swarm_server_fact{key="unknown", value=~".*iptables"}
          unless (count by (server) (galera_swarm_server_fact{key="jump",
          value=~"INPUT GALERA-SWARM-INPUT|FORWARD DOCKER-USER|DOCKER-USER GALERA-SWARM-DOCKER"}) == 3
          unless on (server) galera_swarm_server_fact{key="open-ipv6"})
      - record: galera_swarm_server_problem
        labels: {check: chains}
        expr: >-
          max by (server) (galera_swarm_server_fact{key="needs-chains"})
          unless on (server) galera_swarm_server_fact{key="unknown", value=~".*iptables"}
          unless on (server) (galera_swarm_server_fact{key="jump", value="PREROUTING DOCKER"}
          and on (server) galera_swarm_server_fact{key="jump", value=~"FORWARD DOCKER(-FORWARD)?"})
      - record: galera_swarm_server_problem
        labels: {check: kernel}
        expr: max by (server) (galera_swarm_server_fact{key="ip-forward", value="0"})
      - record: galera_swarm_server_problem
        labels: {check: disk}
        expr: max by (server) (galera_swarm_server_fact{key=~"disk|read-only|awaited"})
      - record: galera_swarm_server_warning
        labels: {check: reboot}
        expr: >-
          max by (server) (
          galera_swarm_server_fact{key=~"lacks-program|missing-device|not-in-fstab|autolock|refused-key|invalid-settings"}
          or galera_swarm_server_fact{key="target", value=~".*(rescue|emergency).target"}
          or galera_swarm_server_fact{key="unit", value=~"docker.service (disabled|enabled-runtime).*|[^s][^ ]* masked.*"}
          or (galera_swarm_server_fact{key="unit", value=~"ssh[^ ]* (disabled|masked|enabled-runtime).*"} unless on (server)
          galera_swarm_server_fact{key="unit", value=~"ssh.*", value!~"[^ ]* (disabled|masked|enabled-runtime|alias).*"}))
      - record: galera_swarm_server_warning
        labels: {check: kernel}
        expr: max by (server) (galera_swarm_server_fact{key="stops-forwarding"})
      - record: galera_swarm_server_warning
        labels: {check: memory}
        expr: count by (server) (node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes < 0.05)
      - record: galera_swarm_server_warning
        labels: {check: checks}
        expr: >-
          count by (server) (galera_swarm_server_fact{key="unknown"}
          or time() - node_textfile_mtime_seconds{file=~".*/server.prom"} > 900)
  - name: database
    rules:
      # There is no mysql_up for a member that accepts connections and never answers, or whose server is gone. A
      # member that is in the cluster while another is or recently was a donor is receiving an SST, which may take
      # hours. Its prepare step has no donor.
      - alert: MemberDown
        expr: >-
          (mysql_up == 0 or up{job="member"} == 0 and on () max(up{job="member"}) == 1)
          unless on () (max(mysql_global_status_wsrep_cluster_size) >= count(up{job="member"})
          and count(min_over_time(mysql_global_status_wsrep_local_state[15m]) == 2))
          unless on (instance) galera_swarm_sst_working
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} on {{ $labels.server }} does not answer SQL"
          help: docs/runbooks/cluster.md#a-member-is-down-or-parked
      - alert: TransferKeepsFailing
        expr: last_over_time(galera_swarm_sst_failures[5m]) >= 3
        for: 1m
        annotations:
          summary: "The state transfer to {{ $labels.instance }} failed {{ $value }} times in a row"
          help: docs/runbooks/cluster.md#a-member-is-down-or-parked
      # One exporter queries all members. If it reports none of them, it is usually the exporter that is down.
      - alert: MembersUnseen
        expr: max(up{job="member"}) == 0
        for: 5m
        annotations:
          summary: No member can be scraped; monitoring-members is probably down
          help: docs/runbooks/services.md#a-service-is-down
      - alert: NoPrimary
        expr: max(mysql_global_status_wsrep_cluster_status) == 0 or max(mysql_up) == 0
        for: 1m
        annotations:
          summary: The database has lost its quorum, and no member accepts writes
          help: docs/runbooks/cluster.md#quorum-is-lost
      - alert: ClusterTooSmall
        expr: max(mysql_global_status_wsrep_cluster_size) < count(up{job="member"})
        for: 10m
        annotations:
          summary: The cluster has only {{ $value }} members
          help: docs/runbooks/cluster.md#a-member-is-down-or-parked
      # Each member reports its component's size, so the reciprocals add up to 1 for every Primary component.
      - alert: TwoClusters
        expr: >-
          count(count by (wsrep_cluster_state_uuid)
          (mysql_galera_status_info{wsrep_cluster_state_uuid!~"|00000000-.*"})) > 1
          or sum(mysql_global_status_wsrep_cluster_status / mysql_global_status_wsrep_cluster_size) > 1.01
        for: 2m
        annotations:
          summary: The members form more than one cluster (split brain), and their data is diverging
          help: docs/runbooks/cluster.md#a-member-is-down-or-parked
      # From the service cluster-checks: schemas, accounts and rows.
      - alert: MembersDiffer
        expr: max by (object, members) (galera_swarm_schema_differs)
        for: 1m
        annotations:
          summary: "The members differ: {{ $labels.object }} is not the same on {{ $labels.members }} as on the others"
          help: docs/runbooks/cluster.md#members-differ
      # The member reports it until `galera-swarm acknowledge`.
      - alert: MemberVotedOut
        expr: galera_swarm_voted_out_seconds
        for: 1m
        annotations:
          summary: >-
            {{ $labels.instance }} was voted out as inconsistent, and acknowledged changes may be missing.
            Statement: {{ $labels.statement }} ({{ $labels.votes }})
          help: docs/runbooks/cluster.md#a-member-was-voted-out
      - alert: ConnectionsRunningOut
        expr: >-
          mysql_global_status_threads_connected / mysql_global_variables_max_connections > 0.8
          or haproxy_process_current_connections / haproxy_process_max_connections > 0.8
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections"
          help: docs/runbooks/cluster.md#connections-run-out
      # From the service cluster-checks. Use hovers around a limit, so one sample counts for a minute.
      - alert: LimitUsedUp
        expr: max by (member, limit, account) (max_over_time(galera_swarm_limit_used_up[1m]))
        for: 0m
        annotations:
          summary: "{{ $labels.limit }} is used up on {{ $labels.member }}; the account {{ $labels.account }} seems to use most of it"
          help: docs/runbooks/cluster.md#a-limit-is-used-up
      - alert: SessionsEndedForMemory
        expr: galera_swarm_memory_short_age_seconds < 900
        for: 0m
        annotations:
          summary: "{{ $labels.instance }} ran short of memory, and ended sessions of the account {{ $labels.account }}"
          help: docs/runbooks/cluster.md#memory-runs-short
      - alert: DonorForLong
        expr: mysql_global_status_wsrep_local_state == 2
        for: 4h
        annotations:
          summary: "{{ $labels.instance }} has been a donor for 4 hours"
          help: docs/runbooks/cluster.md#writes-are-blocked
      - alert: WritesWait
        expr: max(rate(mysql_global_status_wsrep_flow_control_paused_ns[5m])) / 1e9 > 0.25
        for: 15m
        annotations:
          summary: Flow control pauses writes {{ $value | humanizePercentage }} of the time because a member is behind
          help: docs/runbooks/cluster.md#writes-are-blocked
      - alert: WritesBlocked
        expr: max by (member, cause, statement) (galera_swarm_writes_blocked_seconds) > 20
        for: 0m
        annotations:
          summary: "Writes do not commit{{ with $labels.member }}. On {{ . }},{{ else }}:{{ end }} {{ $labels.cause }}{{ with $labels.statement }}: {{ . }}{{ end }}"
          help: docs/runbooks/cluster.md#writes-are-blocked
      - alert: ClusterUnchecked
        expr: up{job="checks"} == 0 or galera_swarm_check_overdue == 1
        for: 15m
        annotations:
          summary: "{{ with $labels.what }}The check of the cluster's {{ . }} is overdue{{ else }}cluster-checks is down, so blocked writes and differences go unnoticed{{ end }}"
          help: docs/runbooks/cluster.md#the-cluster-is-not-checked
      - alert: SchemaChangeBlocksWrites
        expr: max by (statement) (galera_swarm_blocking_ddl_seconds) > 15
        for: 0m
        annotations:
          summary: "A schema change has blocked all writes for {{ $value | humanizeDuration }}: {{ $labels.statement }}"
          help: docs/runbooks/cluster.md#writes-are-blocked
      - alert: NoWriter
        expr: max(haproxy_backend_active_servers{proxy="writer"}) == 0
        for: 2m
        annotations:
          summary: No load balancer has a writer
          help: docs/runbooks/cluster.md#quorum-is-lost
      # From the service cluster-checks. A member or a load balancer that is down has an alert of its own.
      - alert: AddressDown
        expr: >-
          max by (address, host) (galera_swarm_address_down)
          unless on (host) label_replace(min_over_time(up{job=~"member|load-balancer"}[2m]) == 0
          or min_over_time(mysql_up[2m]) == 0, "host", "$1", "server", "(.*)")
          unless on () max(min_over_time(haproxy_backend_active_servers{proxy="writer"}[2m])) == 0
        for: 3m
        annotations:
          summary: "Clients reach no member at {{ $labels.address }} ({{ or $labels.host `virtual IP` }})"
          help: docs/runbooks/services.md#an-address-does-not-serve
  - name: backups
    rules:
      # One agent archives the log, and the others report it as late. Agents with stale metrics are ignored.
      - alert: BackupOverdue
        expr: >-
          min by (what) ((galera_swarm_backup_failed{what="uploads"} > 0 or galera_swarm_backup_late)
          unless on (instance) time() - node_textfile_mtime_seconds{file=~".*/backup.prom"} > 900) > 0
          or time() - max(node_textfile_mtime_seconds{file=~".*/backup.prom"}) > 900
        for: 10m
        annotations:
          summary: "{{ if eq $labels.what `uploads` }}WordPress's uploads lack a current backup, or need a restore{{ else if eq $labels.what `mirror` }}The mirror of the backup repository is missing or behind{{ else if $labels.what }}Overdue: {{ $labels.what }} of the database{{ else }}No backup agent is reporting{{ end }}"
          help: docs/runbooks/backup.md#a-backup-is-overdue
      - alert: BackupKeepsFailing
        expr: >-
          max by (what) (galera_swarm_backup_failed{what=~"backup|cleanup"}
          unless on (instance) time() - node_textfile_mtime_seconds{file=~".*/backup.prom"} > 900) > 0
        for: 1m
        annotations:
          summary: "The backup agents' {{ $labels.what }} has failed three times in a row"
          help: docs/runbooks/backup.md#a-backup-is-overdue
      - alert: RestoreTestFailed
        expr: >-
          max(galera_swarm_backup_failed{what="proof"}
          unless on (instance) time() - node_textfile_mtime_seconds{file=~".*/backup.prom"} > 900) > 0
        for: 1m
        annotations:
          summary: The last restore test failed, so the newest backup or the archived binary log may not be restorable
          help: docs/runbooks/backup.md#a-restore-test-fails
      - alert: ArchiveHasGap
        expr: >-
          max(galera_swarm_backup_failed{what="log"}
          unless on (instance) time() - node_textfile_mtime_seconds{file=~".*/backup.prom"} > 120) > 0
        for: 0m
        annotations:
          summary: The archived binary log has a gap, and no later moment can be restored until a backup succeeds
          help: docs/runbooks/backup.md#the-archive-has-a-gap
      - alert: BackupCopyStale
        expr: >-
          max(galera_swarm_backup_warning{what="copy"}
          unless on (instance) time() - node_textfile_mtime_seconds{file=~".*/backup.prom"} > 900) > 0
        for: 1m
        annotations:
          summary: The second copy of the backups is more than two days old
          help: docs/runbooks/backup.md#a-backup-is-overdue
  - name: replication
    rules:
      # Every agent reports that it exists; the one whose member replicates also reports whether that has failed.
      - alert: ReplicationStopped
        expr: >-
          count(galera_swarm_replication_agent) unless (min(galera_swarm_replication_failed
          unless on (instance) time() - node_textfile_mtime_seconds{file=~".*/replication.prom"} > 120) == 0)
        for: 2m
        annotations:
          summary: The cluster does not replicate from its source
          help: docs/runbooks/replication.md#replication-has-stopped
      - alert: ReplicationLagging
        expr: >-
          max(galera_swarm_replication_lag_seconds
          unless on (instance) time() - node_textfile_mtime_seconds{file=~".*/replication.prom"} > 120) > 60
        for: 5m
        annotations:
          summary: "The cluster is {{ $value | humanizeDuration }} behind its source"
          help: docs/runbooks/replication.md#replication-lags
  - name: servers
    rules:
      - alert: ServerSilent
        expr: up{job="server"} == 0 unless on (server) galera_swarm_server_answers == 1
        for: 5m
        annotations:
          summary: "{{ $labels.server }} is unreachable"
          help: docs/runbooks/servers.md#a-server-is-lost
      - alert: ServerUnseen
        expr: up{job="server"} == 0 and on (server) galera_swarm_server_answers == 1
        for: 1h
        annotations:
          summary: "{{ $labels.server }} has no host metrics because {{ $labels.instance }} is down"
          help: docs/runbooks/services.md#a-service-is-down
      - alert: ClockSkew
        expr: abs(galera_swarm_clock_seconds - timestamp(galera_swarm_clock_seconds)) > 60
        for: 5m
        annotations:
          summary: The clocks of {{ $labels.instance }} and the monitoring server differ by more than a minute
          help: docs/runbooks/backup.md#a-clock-is-wrong
      - alert: SwarmWithoutQuorum
        expr: >-
          sum(galera_swarm_server_answers and on (server) up{manager="yes"}) <= count(up{manager="yes"}) / 2
        for: 2m
        annotations:
          summary: Only {{ $value }} of the swarm's managers are reachable, too few for a quorum
          help: docs/runbooks/servers.md#the-swarm-has-no-leader
      - alert: ServerNeedsRepair
        expr: galera_swarm_server_problem
        for: 3m
        annotations:
          summary: "{{ $labels.server }} fails its {{ $labels.check }} check; `galera-swarm status` has the fix"
          help: docs/runbooks/servers.md#a-server-fails-a-check
      - alert: ServerAtRisk
        expr: galera_swarm_server_warning
        for: 15m
        annotations:
          summary: "The {{ $labels.check }} check of {{ $labels.server }} gives a warning; `galera-swarm status` has the fix"
          help: docs/runbooks/servers.md#a-server-fails-a-check
      # node_exporter sees two disks. The server's own survey adds others, such as /tmp and /run.
      - alert: DiskFillsUp
        expr: >-
          galera_swarm_disk_left < 0.1 or node_filesystem_files_free / node_filesystem_files < 0.1
          or (predict_linear(node_filesystem_avail_bytes[6h], 86400) < 0
          and node_filesystem_avail_bytes offset 6h and galera_swarm_disk_left < 0.4)
          or on (server) galera_swarm_server_disk_left < 0.1
        for: 15m
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.server }} is almost out of space or inodes, or will fill up within a day"
          help: docs/runbooks/servers.md#a-disk-is-filling-up
  - name: messages
    rules:
      # Reported by the other receiver, if there are two, and by `status`. Alertmanager retries for five minutes
      # before it counts a message as failed, and then starts again.
      - alert: AlertsUnsent
        expr: >-
          up{job="alertmanager"} == 0
          or sum by (integration) (increase(alertmanager_notifications_failed_total[10m])) > 0
        for: 2m
        annotations:
          summary: "{{ with $labels.integration }}Alerts cannot be delivered by {{ . }}{{ else }}Alertmanager is down, so no alerts are sent{{ end }}"
          help: docs/runbooks/services.md#a-service-is-down
  - name: services
    rules:
      - alert: LoadBalancerDown
        expr: up{job="load-balancer"} == 0
        for: 5m
        annotations:
          summary: The load balancer on {{ $labels.server }} is down
          help: docs/runbooks/services.md#a-service-is-down
      - alert: EtcdWithoutQuorum
        expr: sum(etcd_server_has_leader or up{job="etcd"} * 0) <= count(up{job="etcd"}) / 2
        for: 2m
        annotations:
          summary: etcd has no quorum and rejects writes
          help: docs/runbooks/services.md#etcd-has-no-quorum
      - alert: EtcdFillsUp
        expr: etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 15m
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota"
          help: docs/runbooks/services.md#etcd-is-full
      - alert: ConsulWithoutLeader
        expr: sum(consul_server_isLeader or up{job="consul"} * 0) == 0
        for: 2m
        annotations:
          summary: Consul has no leader and rejects writes
          help: docs/runbooks/services.md#consul-has-no-leader
      # The discovery agent queries the nodes. Nodes that all answer can still form separate clusters.
      - alert: AerospikeNodeDown
        expr: >-
          up{job="aerospike"} == 0
          or galera_swarm_aerospike_cluster_size < scalar(sum(up{job="aerospike"}))
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} on {{ $labels.server }} does not answer, or is cut off from other nodes"
          help: docs/runbooks/services.md#a-service-is-down
      # The server refuses writes from 70 % on.
      - alert: AerospikeFillsUp
        expr: galera_swarm_aerospike_data_used_percent >= 60 or galera_swarm_aerospike_stop_writes == 1
        for: 1m
        annotations:
          summary: "The namespace {{ $labels.namespace }} on {{ $labels.instance }} refuses writes, or soon will"
          help: docs/runbooks/services.md#aerospike-is-full
      # A new service gets an hour to pull its images, unless it has already answered.
      - alert: SiteDown
        expr: >-
          max(haproxy_backend_active_servers{proxy="site"}) == 0
          and on () (last_over_time(haproxy_backend_active_servers{proxy="site"}[1d] offset 1h)
          or max_over_time(haproxy_backend_active_servers{proxy="site"}[1h]) > 0)
        for: 5m
        annotations:
          summary: The WordPress site is down
          help: docs/runbooks/services.md#a-service-is-down
      # A crash-looping program may answer too often for the alerts above.
      - alert: KeepsRestarting
        expr: count_over_time(galera_swarm_unplanned_restart[1h]) > 3
        for: 1m
        annotations:
          summary: "{{ $labels.instance }}{{ with $labels.server }} on {{ . }}{{ end }} has restarted {{ $value }} times within an hour"
          help: docs/runbooks/services.md#a-service-keeps-restarting
      - alert: CertificateEnds
        expr: galera_swarm_certificate_end_seconds - time() < 30 * 86400
        for: 15m
        annotations:
          summary: The certificate {{ $labels.certificate }} expires in {{ $value | humanizeDuration }}
          help: docs/runbooks/services.md#a-certificate-is-expiring
