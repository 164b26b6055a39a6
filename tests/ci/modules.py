"""The end-to-end modules that CI chooses from. A unit test fails when one is missing here."""

from dataclasses import dataclass
from functools import cached_property

#: `make test-story`, which always runs, with the machine to itself.
STORY = "tests/e2e/test_story.py"
#: Always runs after the story, with the machine to itself.
SOAK = "tests/e2e/test_soak.py"
#: Always runs after the soak, with the machine to itself: the README on a fresh Debian 13.
README = "tests/e2e/test_readme.py"
#: Always runs after that, with the machine to itself.
LAST_RELEASE = "tests/e2e/test_last_release.py"
#: The rotation has this many shifts. The number is prime: landings that each advance the rotation by two or
#: three turns still reach every shift.
SHIFTS = 43
#: The most that one shift may hold, in minutes of one lane, unless it is a single module.
SHIFT_MINUTES = 25
#: Stacks that the modules of a directory share, with the minutes to deploy and destroy each.
STACK_MINUTES = {
    "spine": 3,
    "services": 5,
    "front": 2,
    "address": 8,
    "backups": 6,
    "single": 2,
    "monitored": 8,
}
_PARENTS = {
    **dict.fromkeys(
        ("launcher", "sandbox", "services", "settings", "stack_yaml", "workstation"), "galera_swarm/"
    ),
    **dict.fromkeys(("client", "commands", "operations", "status"), "galera_swarm/cli/"),
}


@dataclass(frozen=True)
class Module:
    """One test file.

    name: its path below tests/e2e, without `test_` and `.py`.
    minutes: its usual duration with `long` tests, beside another module, without a shared stack's own time.
    shift: when the rotation runs it.
    covers: path prefixes of the code that it is a main test of, separated by spaces. Those in the package
        leave out `galera_swarm/` and `galera_swarm/cli/`.
    stack: the shared stack that it uses. Such modules run in one pytest process.
    alone: it needs a quiet machine or takes the sandbox down, so nothing runs beside it.
    """

    name: str
    minutes: int
    shift: int
    covers: str
    stack: str | None = None
    alone: bool = False
    browser: bool = False

    @cached_property
    def path(self) -> str:
        directory, slash, name = self.name.rpartition("/")
        return f"tests/e2e/{directory}{slash}test_{name}.py"

    @cached_property
    def prefixes(self) -> tuple[str, ...]:
        return (self.path, *(_PARENTS.get(path.split("/")[0], "") + path for path in self.covers.split()))


def _supervisor(*modules: str) -> str:
    return " ".join(f"services/supervisor/{module}" for module in modules)


_AGENT = (
    "services/backup/ services/agent_common/ tests/e2e/galera_service/backups.py"
    " tests/e2e/galera_service/restic_keys.py"
)
_FAKE_CLOCKS = "tests/e2e/galera_service/faketime/ tests/e2e/galera_service/degraded_backups.py"
_BACKUP = "components/backup/ providers/backup operations/backup/"
_PARTIAL = " ".join(
    f"{package}/{name}.py"
    for package, names in {
        "services/backup/backup_agent": "definitions extract loader relocation search statements",
        "operations/backup": "extract search",
    }.items()
    for name in names.split()
)
_REPLICATION = "services/replication/ services/agent_common/ tests/e2e/galera_service/followers.py"
_SOURCES = "tests/e2e/galera_service/sources.py " + " ".join(
    f"services/replication/replication_agent/{name}"
    for name in ("accounts", "checks", "grants", "mysql_position", "relay", "statements")
)
_STANDBY = "components/replication.py providers/replication.py operations/replication/ settings/binary_log.py"
_PRIMARY = " ".join(f"services/replication/replication_agent/{name}" for name in ("gtids", "last_copy"))
_COPY = " ".join(
    f"services/replication/replication_agent/{name}"
    for name in (
        "catalog",
        "compare",
        "copying",
        "definitions",
        "frozen",
        "schema_changes",
        "snapshot",
        "wire",
    )
)
_MANAGED = " ".join(f"services/replication/replication_agent/{name}" for name in ("fence", "snapshot"))
_COMPOSE = (
    "examples/mediawiki/ docs/tutorial/mediawiki.md sandbox/images/mediawiki/ sandbox/images/caddy/"
    " operations/shell/docker.py operations/shell/compose_ operations/lifecycle/other_services.py"
    " tests/e2e/wiki.py"
)
_ALERTS = "services/monitoring/alerts.yml"
_MONITORING = "components/monitoring/ providers/monitoring/ services/monitoring/"
_DIAGNOSIS = (
    "operations/monitoring/ operations/bug_report/ operations/planned_work.py client/alertmanager.py"
    " operations/deploy/silence.py components/monitoring/messages.py providers/pki/pem.py"
)
_BALANCER = "components/load_balancer/ providers/load_balancer/ services/load_balancer/"
_CLIENT_ADDRESS = (
    "components/load_balancer/client_address.py services/load_balancer/trust.lua"
    " services/supervisor/balancers.py services/supervisor/trust.py"
)
_DATACENTERS = (
    "components/galera/datacenters.py services/load_balancer/nearby.lua"
    " services/supervisor/transfers/donor_choice.py"
    " tests/e2e/wan.py tests/e2e/delay_line.py"
)
_VIRTUAL_IP = (
    "components/host/virtual_ip.py components/host/shell/virtual_ip components/load_balancer/"
    " components/preflight/virtual_ip.py providers/load_balancer/virtual_ip"
)
_PATCH = (
    "operations/patch/ client/readiness.py status/readiness.py components/host/updates.py"
    " components/host/shell/patch.sh components/host/shell/automatic_updates.sh"
)
_WORDPRESS = "components/wordpress/ providers/wordpress/ services/wordpress/"
_ETCD = "components/etcd.py providers/etcd/"
_CONSUL = "components/consul/ providers/consul/ services/consul/"
_HOMOGENEOUS = (
    "components/galera/homogeneous.py providers/galera/seat_provider.py services/supervisor/discovery/"
)
_PKI = "providers/pki/ components/certificate_authority.py components/galera/tls.py"
_HOSTS = (
    "components/host/ components/server components/machine.py components/ordered_servers.py providers/ssh/"
)
_EXISTING = (
    "components/existing components/preflight/ providers/existing/ operations/doctor/ sandbox/nodes/plain"
    " sandbox/images/node-systemd/ components/host/shell/stop_containers.sh components/host/images.py"
)
_FIRST_USE = (
    "providers/ssh/tunnel.py components/preflight/openssh.py providers/existing/uninstall.sh"
    " components/host/shell/packages.sh components/host/shell/existing.sh"
    " components/host/shell/firewall_ports.sh tests/e2e/owner.sh"
)
_STATE_COPY = (
    "operations/state_copy/ operations/lifecycle/exclusive operations/deploy/lineage providers/lock/"
)
_SWARM = (
    "components/swarm components/service_spec.py components/network_anchor.py providers/swarm/"
    " providers/topology/ components/stack_topology.py"
)
_VOTED_OUT = _supervisor("data/inconsistency", "data/kept", "data/write_set")
_CONSISTENCY = f"{_VOTED_OUT} {_supervisor('flavors/mariadb', 'control/')}"
_RECOVERY = "services/galera/entrypoint " + _supervisor(
    "election/", "exchange/", "data/", "lifecycle/", "control/", "state", "volume", "member"
)
_UPGRADE = f"{_supervisor('lifecycle/upgrade')} providers/galera/upgrade_path.py tests/e2e/upgrades.py"
_SST = "services/galera/wsrep_sst"
_TLS = f"{_supervisor('lifecycle/certificates')} {_SST}"

MODULES = (
    # Members as plain containers.
    Module(
        "galera_service/accounts", 4, 24, "providers/galera/accounts.py providers/galera/user_provider.py"
    ),
    Module(
        "galera_service/client_address",
        4,
        14,
        f"{_CLIENT_ADDRESS} {_supervisor('health_', 'routes')}",
    ),
    Module(
        "galera_service/logs",
        2,
        23,
        f"{_supervisor('slow_log')} settings/logs.py operations/shell/logs.py",
    ),
    Module("galera_service/aerospike_alerts", 3, 21, "components/aerospike/ services/aerospike/"),
    Module("galera_service/authority", 4, 23, _TLS),
    Module("galera_service/backup", 9, 1, f"{_AGENT} {_supervisor('for_agents')} operations/backup/"),
    Module("galera_service/backup_bucket", 4, 2, _AGENT),
    Module("galera_service/backup_uploads", 3, 32, _AGENT),
    Module("galera_service/backup_continuity", 10, 32, _AGENT),
    Module("galera_service/backup_degraded", 8, 34, f"services/backup/ {_FAKE_CLOCKS}"),
    Module("galera_service/clock_jumps", 7, 30, "services/backup/backup_agent/clocks.py"),
    Module(
        "galera_service/backup_exact",
        12,
        38,
        f"{_AGENT} providers/backup/ tests/e2e/galera_service/random_sql.py",
    ),
    Module("galera_service/backup_faults", 12, 6, f"{_AGENT} providers/galera/backup_first.py"),
    Module("galera_service/backup_history", 9, 29, _AGENT),
    Module("galera_service/backup_proof", 6, 31, f"{_AGENT} operations/backup/restore.py"),
    Module("galera_service/backup_replicated", 5, 18, _AGENT),
    Module("galera_service/consistency", 6, 20, f"{_CONSISTENCY} operations/consistency/ services/checks/"),
    Module(
        "galera_service/resync",
        3,
        23,
        f"{_VOTED_OUT} {_supervisor('control/recovery')} operations/consistency/repair.py",
    ),
    Module("galera_service/votes", 3, 38, f"{_VOTED_OUT} {_supervisor('data/recovery', 'data/preparation')}"),
    Module("galera_service/checks", 6, 18, "services/checks/ status/checks.py components/cluster_checks.py"),
    Module(
        "galera_service/repair",
        4,
        34,
        f"services/checks/ services/agent_common/orders.py {_supervisor('repair')}",
    ),
    Module("galera_service/refused", 2, 33, "settings/grants.py tests/e2e/galera_service/forbidden.py"),
    Module(
        "galera_service/balancer_stop",
        2,
        31,
        f"services/load_balancer/serve {_supervisor('drain', 'sessions', 'close_idle')}",
    ),
    Module("galera_service/sst_options", 1, 33, _SST),
    Module("galera_service/sql_client", 1, 1, "operations/shell/"),
    Module(
        "galera_service/engines",
        2,
        42,
        "providers/galera/local_tables providers/galera/copied_roles services/agent_common/engines",
    ),
    Module(
        "galera_service/connections",
        4,
        21,
        f"{_SST} {_supervisor('flavors/options', 'polling/client', 'sql')} providers/members/",
    ),
    Module(
        "galera_service/sizing", 1, 20, "settings/sizing.py settings/provider_o components/galera/timeouts"
    ),
    Module("galera_service/datacenters", 2, 15, _DATACENTERS),
    Module("galera_service/schema_sync", 1, 0, _supervisor("data/schema_sync")),
    Module(
        "galera_service/disk_states",
        19,
        9,
        f"{_RECOVERY} operations/galera/ tests/e2e/galera_service/disk_states.py",
    ),
    Module("galera_service/parked_states", 4, 29, f"{_RECOVERY} operations/galera/"),
    Module(
        "galera_service/donor",
        9,
        6,
        f"{_SST} {_supervisor('work', 'transfers/')}",
    ),
    Module(
        "galera_service/eviction",
        7,
        36,
        _supervisor("eviction/", "provider", "exchange/listener"),
    ),
    Module(
        "galera_service/events",
        3,
        12,
        _supervisor("event", "register", "schedule", "alter_events", "findings"),
    ),
    Module("galera_service/events_mysql", 1, 31, _supervisor("register", "schedule")),
    Module(
        "galera_service/init_scripts",
        2,
        9,
        f"{_supervisor('bootstrap/', 'flavors/setup_server')} services/galera/stock.sh"
        " services/agent_common/dumps.py settings/sql_script.py",
    ),
    Module(
        "galera_service/lost_names",
        3,
        18,
        f"{_supervisor('exchange/', 'discovery/by_name')} services/load_balancer/discovery.lua",
    ),
    Module(
        "galera_service/member",
        8,
        0,
        f"services/galera/ {_supervisor('__main__', 'wiring/', 'lifecycle/', 'settings', 'programs')}",
    ),
    Module(
        "galera_service/mixed_versions",
        2,
        7,
        f"{_supervisor('exchange/', 'election/table', 'data/own_answer')} components/galera/script_"
        " providers/members/ tests/e2e/galera_service/script_versions.py",
    ),
    Module("galera_service/dashboards", 2, 10, _MONITORING),
    Module("galera_service/monitoring", 15, 10, f"{_MONITORING} status/alerts.py"),
    Module("galera_service/partial_restore", 6, 23, _PARTIAL),
    Module("galera_service/percona", 1, 1, _supervisor("flavors/percona")),
    Module("galera_service/recovery", 10, 11, _RECOVERY),
    Module("galera_service/replication", 4, 14, f"{_REPLICATION} {_supervisor('standby', 'demotion')}"),
    Module("galera_service/replication_mysql", 4, 20, _REPLICATION),
    Module("galera_service/replication_exact", 3, 20, _REPLICATION),
    Module("galera_service/replication_managed", 2, 19, _MANAGED),
    Module("galera_service/replication_source", 2, 42, _SOURCES),
    Module(
        "galera_service/advised_sql", 1, 38, "services/replication/replication_agent/checks status/tables.py"
    ),
    Module("galera_service/replication_members", 2, 40, _PRIMARY),
    Module("galera_service/replication_copy", 4, 7, _COPY),
    Module(
        "galera_service/rules",
        6,
        11,
        f"{_ALERTS} tests/e2e/galera_service/alert_cases.py tests/e2e/galera_service/promtool.py",
    ),
    Module("galera_service/server_rules", 1, 34, f"{_ALERTS} client/server_ components/host/shell/priority"),
    Module(
        "galera_service/schema_change",
        4,
        9,
        f"{_supervisor('findings')} status/schema_change.py docs/how-to/schema-changes.md",
    ),
    Module(
        "galera_service/stall",
        8,
        31,
        _supervisor("stalls/", "exchange/peers", "kernel", "counters"),
    ),
    Module("galera_service/deadlocks", 3, 40, _supervisor("stalls/")),
    Module("galera_service/applications", 3, 10, _supervisor("stalls/")),
    Module(
        "galera_service/memory",
        5,
        15,
        f"{_supervisor('memory', 'priority')} components/host/shell/thrashing.sh",
    ),
    Module("galera_service/resources", 3, 15, _supervisor("lifecycle/resources", "tasks")),
    Module("galera_service/frameworks", 3, 22, "docs/how-to/connect.md tests/e2e/galera_service/frameworks/"),
    Module("galera_service/installers", 3, 40, "tests/e2e/galera_service/applications/"),
    Module("galera_service/tls", 5, 42, _TLS),
    Module(
        "galera_service/trial",
        1,
        42,
        f"{_supervisor('trial', 'flavors/')} components/galera/trial.py providers/galera/tri"
        " providers/python_copy.py",
    ),
    Module("galera_service/upgrade", 2, 42, _supervisor("lifecycle/upgrade", "flavors/")),
    Module("galera_service/wordpress_installation", 3, 18, "services/wordpress/"),
    Module("galera_service/wordpress_site", 2, 40, f"{_WORDPRESS} components/load_balancer/site.py"),
    Module(
        "galera_service/writer",
        3,
        15,
        f"services/supervisor/ services/galera/entrypoint {_BALANCER}",
    ),
    Module(
        "galera_service/fail_open",
        3,
        2,
        _supervisor("polling/", "health", "rules", "run_files", "sql"),
    ),
    Module(
        "galera_service/sessions",
        4,
        36,
        f"{_supervisor('role', 'rules')} components/dead_peers.py services/load_balancer/writer.lua",
    ),
    Module("galera_service/current_reads", 3, 37, _supervisor("role", "server")),
    Module("galera_service/bookings", 4, 40, "tests/faults/soak/bookings.py"),
    Module(
        "galera_service/single_writer",
        5,
        10,
        f"{_supervisor('role', 'rules', 'server', 'lifecycle/notifications')} services/galera/notify",
    ),
    Module(
        "galera_service/read_only", 3, 36, f"{_supervisor('standby', 'demotion')} providers/galera/sql.py"
    ),
    Module("galera_service/changed_host", 1, 42, "providers/galera/definers.py"),
    Module("galera_service/login_audit", 1, 36, "services/agent_common/login.py"),
    Module(
        "galera_service/own_accounts", 3, 24, "client/accounts operations/repair/ operations/consistency/"
    ),
    # Stacks with the database alone.
    Module("galera_stack/all_expired", 6, 18, f"{_HOMOGENEOUS} providers/pki/expired.py"),
    Module("galera_stack/alone", 7, 31, f"{_HOMOGENEOUS} components/data_guard.py settings/stored.py"),
    Module(
        "galera_stack/birth",
        4,
        0,
        f"{_HOSTS} {_UPGRADE} providers/galera/birth operations/deploy/recovery",
        "spine",
    ),
    Module("galera_stack/certificates", 10, 1, _PKI, "spine"),
    Module("galera_stack/differences", 2, 2, "operations/consistency/ status/consistency.py", "spine"),
    Module("galera_stack/drift", 4, 2, "components/overlay_network.py providers/topology/", "spine"),
    Module("galera_stack/homogeneous", 30, 5, _HOMOGENEOUS),
    Module("galera_stack/homogeneous_changes", 24, 28, _HOMOGENEOUS, alone=True),
    Module("galera_stack/lost_server", 9, 2, f"{_HOSTS} {_SWARM}", "spine"),
    Module("galera_stack/network_options", 1, 13, "components/overlay_network.py tools/plugins/docker/"),
    Module(
        "galera_stack/spine",
        8,
        0,
        f"{_SWARM} components/galera/ providers/galera/ settings/ stack_yaml/",
        "spine",
    ),
    Module(
        "galera_stack/takeover",
        48,
        4,
        f"__main__.py components/ providers/ {_AGENT} tests/e2e/releases.py tests/e2e/takeover.py",
        alone=True,
    ),
    Module("galera_stack/trouble", 6, 14, f"{_HOSTS} providers/softlayer/ sandbox/"),
    Module("galera_stack/upgrade", 12, 29, _UPGRADE),
    Module("galera_stack/words", 1, 0, "client/ operations/galera/", "spine"),
    # It has taken 30 minutes beside a busy lane. With that figure, CI's margin would never let it start.
    Module("existing_servers", 22, 22, _EXISTING),
    Module(
        "login_habits", 35, 41, "providers/ssh/remote_command.py providers/ssh/path/ workstation/proxies.py"
    ),
    Module("first_use", 16, 26, _FIRST_USE),
    Module(
        "existing_repairs",
        8,
        20,
        "components/preflight/lost.py settings/existing.py components/host/shell/disk_grow.sh"
        " tests/e2e/existing_site.py",
    ),
    Module("production_example", 7, 26, "Pulumi.prod.yaml.example tests/production_example.py"),
    Module("ended_program", 2, 20, "providers/ssh/key_server.py"),
    Module("tutorial", 16, 35, _COMPOSE, alone=True, browser=True),
    Module("team", 7, 17, f"{_STATE_COPY} providers/ssh/ components/existing_servers.py"),
    Module("recover_state", 4, 6, f"{_STATE_COPY} operations/rotation/ssh_key.py"),
    # Stacks with backups.
    Module(
        "backups/clone",
        16,
        12,
        f"{_BACKUP} commands/backups.py tests/e2e/backups/stack_commands.py",
        "backups",
    ),
    Module("backups/in_place", 4, 19, f"{_BACKUP} {_AGENT}", "backups"),
    Module("backups/mirror", 7, 19, "components/backup/ services/backup/backup_agent/mirror.py", "backups"),
    Module(
        "backups/new_repository",
        5,
        19,
        "components/backup/ components/swarm_service.py components/service_spec.py",
        "backups",
    ),
    # Stacks with further services.
    Module("services/aerospike", 12, 32, "components/aerospike/ providers/aerospike/ services/aerospike/"),
    Module("monitored/fired_alerts", 10, 3, _MONITORING, "monitored"),
    Module("services/consul", 3, 7, _CONSUL, "services"),
    Module(
        "services/dev_full",
        20,
        27,
        "components/stack status/ Pulumi.dev-full.yaml tests/e2e/full_stack.py",
        alone=True,
    ),
    Module("services/diagnosis", 7, 11, _DIAGNOSIS),
    Module("services/etcd", 8, 7, f"{_ETCD} operations/etcd/", "services"),
    Module("services/renewal", 10, 8, "providers/pki/", "services"),
    Module("services/running_service", 1, 7, "providers/swarm/running_service.py", "services"),
    Module("services/standby", 18, 21, _STANDBY),
    Module("services/three_to_five_to_three", 10, 8, f"{_ETCD} {_CONSUL}", "services"),
    Module("services/access", 6, 33, "settings/ports.py settings/model/wordpress.py tests/manual_ports.py"),
    Module("monitored/client_tls", 7, 3, "components/galera/tls.py settings/default_tls.py", "monitored"),
    # Clients that must not notice a change.
    Module("front/equal_members", 5, 14, f"{_BALANCER} {_HOMOGENEOUS}", alone=True),
    Module("front/load_balancer", 3, 15, _BALANCER, "front", alone=True),
    Module("front/uploads_on_s3", 1, 15, "services/wordpress/uploads"),
    Module(
        "front/wordpress",
        9,
        37,
        f"{_WORDPRESS} operations/backup/uploads.py",
        "front",
        alone=True,
        browser=True,
    ),
    Module("address/connect", 2, 25, "operations/connect/ tests/e2e/address/driver", "address"),
    Module("address/patch", 6, 17, _PATCH, "address"),
    Module("address/virtual_ip", 3, 17, _VIRTUAL_IP, "address"),
    Module(
        "plain_pulumi", 10, 23, "components/safeguards.py providers/destroy_guard.py providers/lock/plain"
    ),
    Module(
        "single/commands",
        5,
        42,
        "components/last_outputs.py components/renamed_ settings/deployed.py",
        "single",
    ),
    Module(
        "forced_replacement",
        1,
        26,
        "providers/forced_replacement.py providers/stateless.py"
        " providers/refreshes.py providers/engine_request.py",
    ),
    Module(
        "address/administration",
        13,
        25,
        "status/addresses.py status/faults.py client/declared.py operations/repair/",
        "address",
    ),
    Module(
        "single/preview",
        5,
        36,
        "operations/repair/ operations/lifecycle/up.py status/after_up.py status/during_up.py",
        "single",
    ),
    Module("address/drill", 8, 24, "operations/drill/ commands/drill.py", "address"),
    # The commands of the README.
    Module(
        "config", 1, 16, "commands/configuration.py operations/stack_file/ operations/deploy/stack_config.py"
    ),
    Module(
        "engine_repairs",
        18,
        30,
        "operations/repair/engines operations/repair/restarts components/host/shell/manager_restart",
    ),
    Module("firewall_flush", 5, 34, "components/host/shell/firewall components/host/shell/priority"),
    Module(
        "rejoin",
        16,
        33,
        "operations/repair/nodes operations/repair/rejoin client/server_ tests/e2e/rejoin_steps.py",
    ),
    Module("rejoin_existing", 11, 40, "operations/repair/rejoin.py"),
    Module("rejoin_disk", 1, 34, "components/host/shell/reset.sh components/host/shell/survey.sh"),
    Module("server_checks", 6, 34, "client/server_ components/host/shell/survey.sh operations/doctor/"),
    Module("aged", 8, 38, "providers/swarm/node_certificates.py operations/repair/certificates.py"),
    Module("power_cut", 2, 11, "sandbox/nodes/power sandbox/cli/faults.py components/host/shell/images.sh"),
    Module("readme_elsewhere", 40, 39, "README.md tests/e2e/fresh_machine.py", alone=True),
    Module(
        "install",
        12,
        13,
        "launcher/ workstation/bootstrap.py workstation/install/ hatch_build.py pyproject.toml"
        " docs/tutorial/quick",
        alone=True,
    ),
    Module(
        "make",
        12,
        16,
        "Makefile tools/ workstation/ operations/deploy/ operations/lifecycle/ commands/ sandbox/cli/",
        alone=True,
    ),
)
