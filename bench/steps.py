"""The benchmark's steps on the running stack, in the order in which they run.

`Stage` collects the results of `make bench`: `note` records one, with its upper limit as `target`.
`witnessed` runs a writing client, measures its longest pause, and fails if an acknowledged row is lost. A
floor is a reference measurement of only the unavoidable part of the work.
"""

import json
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass

from bench import event_log, phases
from bench.backups import continuity, replay, restore_test
from bench.busy import busy
from bench.commands import deployed
from bench.crowd import crowd
from bench.database.binary_log import binary_log
from bench.database.contest import contest
from bench.database.encryption import encryption
from bench.database.failover import kills, recovery_times
from bench.database.freezes import freezes
from bench.database.query_statistics import query_statistics
from bench.database.release import beside_release
from bench.database.row_comparison import row_comparison
from bench.database.sizes import sizes
from bench.database.supervision import supervision
from bench.existing import existing
from bench.growth import more_rows, more_tables
from bench.idle import idle, monitoring
from bench.import_time import import_time
from bench.replication import replication
from bench.stage import Stage, timed
from bench.typed import typed
from tests.e2e import pools
from tests.e2e.balancer_clients import balancer_ports, writers
from tests.e2e.cloud import sandbox
from tests.e2e.ledger import Ledger, connect
from tests.e2e.stack import ROOT, EngineFailedError
from tests.e2e.witness import witnessed


@dataclass(frozen=True)
class Step:
    """One step. Those that need the stack are taken after its first `up`."""

    name: str
    what: str
    run: Callable[[Stage], None]


def first_up(stage: Stage) -> None:
    """Measure the time from nothing to three Synced members, with the timing of each resource."""
    run = event_log.record(stage.stack.command("up", "--yes", "--skip-preview", "--json"), ROOT)
    if run.status != 0:
        errors = [*event_log.failures(run.events), *run.other_lines]
        message = "the first up failed:\n" + "\n".join(errors)
        raise EngineFailedError(message)
    assert stage.cluster.synced(), "the first up ended, but the members are not Synced"
    exported = json.loads(stage.stack.run("export").stdout)
    work, needs = event_log.spans(run.events), event_log.dependencies(exported["deployment"])
    stage.spans = work
    stage.phases, stage.critical_path = phases.phases(work, needs), phases.critical_path(work, needs)
    stage.note("up", "from nothing to three Synced members", run.seconds, target=90.0)


def unchanged(stage: Stage) -> None:
    stage.note("unchanged", "up without changes", timed(stage.stack.up), target=6.0)


def restart(stage: Stage) -> None:
    """Stop all members one after another, the first last, and measure starting them together."""
    cluster = stage.cluster
    with witnessed(cluster) as witness:
        begun = time.monotonic()
        for member in reversed(cluster.members):
            cluster.stop(member)
        stopping = time.monotonic() - begun
        begun = time.monotonic()
        cluster.start(*cluster.members)
        cluster.await_synced()
        took = time.monotonic() - begun
    stage.note("restart", "all stopped in order", stopping)
    stage.note(
        "restart", "all started again: Synced", took, target=45.0, note=f"{witness.rows} rows, none lost"
    )


def rolling(stage: Stage) -> None:
    """Measure a rolling restart for one changed line of my.cnf."""
    with witnessed(stage.cluster) as witness:
        stage.stack.set("database.myCnf", "[mariadb]\nslow_query_log_file = bench.log\n")
        took = timed(stage.stack.up)
    stage.note("rolling", "one line of my.cnf through all members", took)
    stage.note("rolling", "no write acknowledged", witness.longest_pause_seconds, target=3.0)


def scale(stage: Stage) -> None:
    with witnessed(stage.cluster) as witness:
        stage.stack.set("servers.count", 5)
        growing = timed(stage.stack.up)
        stage.stack.set("servers.count", 3)
        shrinking = timed(stage.stack.up)
    stage.note("scale", "3 → 5 servers", growing)
    stage.note("scale", "5 → 3 servers", shrinking, note=f"{witness.rows} rows, none lost")
    stage.note("scale", "no write acknowledged", witness.longest_pause_seconds, target=3.0)


def load_balancer(stage: Stage) -> None:
    """Measure a client behind the load balancers' writer port, while the writer is killed and a
    change rolls.
    """
    outputs, cluster = stage.stack.outputs(), stage.cluster
    entrances = balancer_ports(outputs, "writer")
    with witnessed(cluster, entrances) as witness:
        (writer,) = writers(outputs)
        cluster.crash(next(member for member in cluster.members if member.name == writer))
    paused = f"{witness.rows} rows, none lost"
    stage.note(
        "balancer",
        "writer killed: no write acknowledged",
        witness.longest_pause_seconds,
        target=2.0,
        note=paused,
    )
    with Ledger(entrances, cluster.password, name="rolled", pings=True) as ledger:
        stage.stack.set("database.myCnf", "[mariadb]\nslow_query_log_file = balanced.log\n")
        stage.stack.up()
    assert not any(ledger.lost_on(endpoint) for endpoint in cluster.endpoints), "rows are lost"
    taken = "; ".join([f"of {len(ledger.acknowledged) + len(ledger.refusals)}", *ledger.refusals[:3]])
    stage.note(
        "balancer", "one line of my.cnf: refused", len(ledger.refusals), unit="writes", target=0.0, note=taken
    )
    _lost_server(stage)


def _lost_server(stage: Stage) -> None:
    """Cut off a server other than the writer's, with 40 idle sessions and a busy pool that holds locks."""
    outputs, cluster = stage.stack.outputs(), stage.cluster
    (name,) = writers(outputs)
    writer = next(member for member in cluster.members if member.name == name)
    port = [port for port in balancer_ports(outputs, "writer") if port.member != writer.hostname][-1]
    pools.create_account(writer.endpoint, cluster.password)
    pool = pools.Pools([port])
    with pool.running(), ExitStack() as held:
        for _ in range(40):
            held.enter_context(connect(port, pools.PASSWORD, user=pools.USER, seconds=30))
        pool.await_commits(pool.locks, 60)
        begun = time.monotonic()
        sandbox("fault", "node", port.member, "cut").check_returncode()
        held.callback(sandbox, "fault", "node", port.member, "mend")
        assert not list(pool.orphans([writer.endpoint], cluster.password, 180)), "the sessions stay"
        stage.note("balancer", "server lost: sessions and locks gone", time.monotonic() - begun, target=30.0)
    cluster.await_synced()


def destroy(stage: Stage) -> None:
    took = timed(lambda: stage.stack.run("destroy", "--yes", "--skip-preview"))
    stage.note("destroy", "everything taken away again", took)


def imports(stage: Stage) -> None:
    seconds, heaviest = import_time()
    stage.note(
        "import", "import of the program", seconds, target=1.5, note="heaviest: " + ", ".join(heaviest)
    )


def everything(stage: Stage) -> None:
    """Measure the first `up` of the stack in `Pulumi.dev-full.yaml`."""
    took = timed(lambda: stage.stack.up(timeout=1800))
    stage.note("full", "every service at once, from nothing", took, target=360.0)


#: These need no shared stack; the first two not even Docker.
ALONE = (
    Step("import", "import of the program, by python -X importtime", imports),
    Step("load", "the sandbox's API with 200 servers under 20 clients", crowd),
    Step("sql", "sysbench at our members and at the same image as shipped upstream", contest),
    Step("sizing", "sysbench with derived and with fixed sizes, on small and on large data", sizes),
    Step("binary-log", "sysbench with the binary log, and where its cost comes from", binary_log),
    Step("kills", "the writer killed 20 times, beside the same image as shipped upstream", kills),
    Step("rto", "each RTO of the guarantees page; the run fails if one is exceeded", recovery_times),
    Step("freezes", "members frozen for 1 to 10 s, under both kinds of failure detection", freezes),
    Step("tls", "sysbench through load balancers, in clear text and with TLS", encryption),
    Step(
        "release", "writes, reads and kills of the writer, beside 0.7.0 with load balancers", beside_release
    ),
    Step("supervision", "the idle cost of the supervision, and a crash of all, beside 0.7.0", supervision),
    Step("queries", "sysbench with and without database.queryStatistics", query_statistics),
    Step("rows", "sysbench while cluster-checks compares rows", row_comparison),
    Step("typed", "galera-swarm up without changes, beside pulumi preview; --help", typed),
    Step("busy", "busy servers beside 0.5.0, and how long a load balancer's port is closed", busy),
    # The production profile. Steps with the same function share its one run.
    Step("deploy", "production: first up and down beside 0.6.0", deployed),
    Step(
        "commands",
        "production: status, preview, unchanged up, sql, ssh and logs beside floors",
        deployed,
    ),
    Step("failures", "production: the writer killed and all killed, beside 0.4.0", deployed),
    Step("gcache", "production: the same failures beside a gcache of 256 MB", deployed),
    Step("sst", "production: an SST beside a plain mariadb-backup stream", more_rows),
    Step("backup", "production: backup, restore and its test at tenfold rows, and their floors", more_rows),
    Step("checks", "production: cluster-checks at tenfold rows", more_rows),
    Step("backup-tables", "production: backup, restore and its test at tenfold tables", more_tables),
    Step("checks-tables", "production: cluster-checks at tenfold tables", more_tables),
    Step("replay", "ten minutes of sysbench writes, and their replay from the archive", replay),
    Step("restore-test", "sysbench writes with and without a restore test beside them", restore_test),
    Step("continuity", "sysbench writes during and between the archive's checks", continuity),
    Step("replication", "a copy of 2 GiB beside mariadb-dump | mariadb, and a standby's lag", replication),
)
UP = Step("up", "pulumi up from nothing, with its critical path", first_up)

EXISTING = Step("existing", "pulumi up on three existing servers that have Docker and the image", existing)

FULL = Step("full", "every service at once from nothing (Pulumi.dev-full.yaml)", everything)

#: Each but the last leaves three Synced members.
STEPS = (
    Step("unchanged", "pulumi up without changes", unchanged),
    Step("idle", "memory and processor of three idle members", idle),
    Step("monitoring", "memory and processor of monitoring, while nothing happens", monitoring),
    Step("restart", "all members stopped in order and started again", restart),
    Step("rolling", "one changed line of my.cnf", rolling),
    Step("scale", "three servers to five and back", scale),
    Step("balancer", "the load balancers under a client that writes", load_balancer),
    Step("destroy", "pulumi destroy", destroy),
)
