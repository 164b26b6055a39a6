"""Alerts about real members: each fires and resolves with its cause.

Expressions and scrape intervals are as shipped; the rules' `for` durations are in seconds. Alerts whose
causes take whole servers are in monitored/test_fired_alerts.py.
"""

import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from galera_swarm.cli.status import alerts
from tests.e2e.alarms import Diary
from tests.e2e.galera_service import hungry_jobs
from tests.e2e.galera_service.members import NOTES, Members, docker, eventually
from tests.e2e.galera_service.watching import ETCD_BYTES, Watching

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]

#: So slow that the smallest database takes more than a minute, since a donor is scraped every 15 s.
_SLOW = "[sst]\ninno-backup-opts='--throttle=8'\n"
#: How long it may take on a busy machine.
_SLOW_SECONDS = 600
_ON_DISK = "/disks/data/full"


@pytest.fixture(scope="module")
def diary(watching: Watching) -> Iterator[Diary]:
    made = Diary(watching.alarms)
    eventually("no alert of the start", lambda: made.alarms.there() == {})
    yield made
    print(f"\n{made}")


def alerts_in_status(watching: Watching) -> set[tuple[str, str]]:
    """Return the firing alerts and their instances, as `status` gets them."""
    prometheus = f"{watching.members.prefix}-prometheus"
    answer = docker("exec", prometheus, "sh", "-c", alerts.INSIDE)
    return {(alert.name, alert.of) for alert in alerts.read_alerts(answer)}


@contextmanager
def paused(watching: Watching, *roles: str) -> Iterator[None]:
    """Pause these programs during the block, so that they accept connections but never answer."""
    names = [f"{watching.members.prefix}-{role}" for role in roles]
    docker("pause", *names)
    try:
        yield
    finally:
        docker("unpause", *names)


def test_monitoring_monitors_itself(watching: Watching, diary: Diary) -> None:
    diary.caused("the program that asks the members paused", "MembersUnseen")
    diary.caused("the program that watches a server paused", "ServerUnseen")
    with paused(watching, "members", "server"):
        diary.await_came("MembersUnseen", "ServerUnseen")
    diary.healed("MembersUnseen", "ServerUnseen")
    diary.await_gone("MembersUnseen", "ServerUnseen")
    assert diary.strangers == set()


def test_status_learns_which_alerts_fire_without_alertmanager(watching: Watching, diary: Diary) -> None:
    diary.caused("Alertmanager paused", "AlertsUnsent")
    diary.caused("a certificate that ends in 20 days", "CertificateEnds")
    fire = {("AlertsUnsent", "alertmanager"), ("CertificateEnds", "tried")}
    with paused(watching, "alerts"):
        watching.certificate_ends(days=20)
        eventually("two alerts", lambda: alerts_in_status(watching) == fire, 120)
        assert "CertificateEnds of tried" in watching.figures.page()
    watching.certificate_ends(days=300)
    eventually("no alert", lambda: alerts_in_status(watching) == set(), 120)
    # Only now: once resumed, Alertmanager first processes what it received while it was paused.
    diary.healed("AlertsUnsent", "CertificateEnds")
    diary.await_gone("AlertsUnsent", "CertificateEnds", seconds=300)
    assert diary.strangers == set()


def test_what_surrounds_the_members(watching: Watching, diary: Diary) -> None:
    server, balancer = f"{watching.members.prefix}-server", watching.balancers.name(2)
    with a_locked_table(watching.members):
        diary.caused("a client locks a table on one member", "WritesWait")
        diary.caused("a file takes 95 % of the disk", "DiskFillsUp")
        docker("exec", "--user=0", server, "dd", "if=/dev/zero", f"of={_ON_DISK}", "bs=512k", "count=19")
        diary.caused("keys take more than four fifths of etcd's space", "EtcdFillsUp")
        fill_etcd(watching)
        diary.caused("a certificate that ends in 20 days", "CertificateEnds")
        watching.certificate_ends(days=20)
        diary.caused("a load balancer stopped", "LoadBalancerDown")
        docker("stop", "--time=30", balancer)
        caused = ("DiskFillsUp", "EtcdFillsUp", "CertificateEnds", "LoadBalancerDown")
        diary.await_came(*caused)

        diary.healed(*caused)
        docker("exec", "--user=0", server, "rm", _ON_DISK)
        watching.etcdctl("del", "--prefix", "key-")
        revision = watching.etcdctl("get", "nothing", "--write-out=json").partition('"revision":')[2]
        watching.etcdctl("compact", revision.partition(",")[0])
        watching.etcdctl("defrag")
        watching.certificate_ends(days=300)
        docker("start", balancer)
        diary.await_gone(*caused)
        diary.await_came("WritesWait", seconds=300)
    diary.healed("WritesWait")
    assert diary.strangers == set()


def fill_etcd(watching: Watching) -> None:
    """Fills etcd by its reported size: its file grows by more than the keys, and a full one takes no more."""
    value = "v" * 100_000
    for number in range(ETCD_BYTES // len(value)):
        (status,) = json.loads(watching.etcdctl("endpoint", "status", "--write-out=json"))
        if status["Status"]["dbSize"] > ETCD_BYTES * 0.82:
            return
        watching.etcdctl("put", f"key-{number}", value)


@contextmanager
def a_locked_table(members: Members) -> Iterator[None]:
    """Insert rows on the first member while the third locks the table again and again.

    That makes the third member slow. After a lock that lasts for two polls, it would lift its flow control.
    """
    members.sql(1, "CREATE DATABASE IF NOT EXISTS shop")
    members.sql(1, "CREATE TABLE IF NOT EXISTS shop.orders (id INT AUTO_INCREMENT PRIMARY KEY)")
    # On a busy machine, the writes of one second do not fill a queue of the default length.
    members.sql(3, "SET GLOBAL wsrep_provider_options = 'gcs.fc_limit=1'")
    over = threading.Event()

    def write() -> None:
        with members.connection(1, 600) as made, made.cursor() as cursor:
            while not over.wait(0.001):
                cursor.execute("INSERT INTO shop.orders VALUES ()")

    def lock() -> None:
        with members.connection(3, 600) as made, made.cursor() as cursor:
            while not over.wait(0.03):
                cursor.execute("LOCK TABLES shop.orders WRITE")
                over.wait(0.5)
                cursor.execute("UNLOCK TABLES")

    with ThreadPoolExecutor(2) as pool:
        clients = [pool.submit(write), pool.submit(lock)]
        try:
            yield
        finally:
            over.set()
            members.sql(3, "SET GLOBAL wsrep_provider_options = 'gcs.fc_limit=16'")
    for client in clients:
        client.result()


def await_mail(watching: Watching, *texts: str) -> None:
    """Wait for one whose subject has all these texts."""

    def has_come() -> bool:
        subjects = [str(letter.get("subject")) for letter in watching.letters()]
        return any(all(text in subject for text in texts) for subject in subjects)

    eventually(f"a mail about {texts}", has_come, 90)


def test_what_the_members_report(watching: Watching, diary: Diary) -> None:
    """Each member has a cause of its own, so that the waits overlap."""
    members = watching.members
    diary.caused("a job needs too much memory", "SessionsEndedForMemory")
    hungry_jobs.create_account(members)
    hungry_jobs.limit_memory(members, 1, 1000)
    hungry_jobs.await_guard(members, 1)
    assert hungry_jobs.run(hungry_jobs.JOBS["user variables"], members.address(1))

    diary.caused("three failed transfers are noted", "TransferKeepsFailing")
    members.inside(3, f"echo 3 0 >{NOTES}/sst-failures")

    members.sql(1, "CREATE DATABASE odd")
    members.sql(2, 'SET STATEMENT wsrep_on = OFF FOR CREATE TABLE odd.`a"b\\ü` (id INT PRIMARY KEY)')
    rejoins = ("MemberDown", "ClusterTooSmall", "DonorForLong")
    diary.caused("a write to a table that one member has alone", "MemberVotedOut", *rejoins)
    members.sql(2, 'INSERT INTO odd.`a"b\\ü` VALUES (1)')

    reported = ("SessionsEndedForMemory", "TransferKeepsFailing", "MemberVotedOut")
    diary.await_came(*reported)
    members.synced(1, 2, 3)
    await_mail(watching, f"ended sessions of the account {hungry_jobs.ACCOUNT}")
    await_mail(watching, "galera-2 was voted out", "INSERT INTO odd.")
    members.inside(3, f"rm {NOTES}/sst-failures")
    members.ask(
        2, "acknowledge", times=[each.time for each in members.findings(2).incidents], deletes_data=True
    )
    diary.healed(*reported)
    diary.await_gone(*reported)
    diary.healed(*rejoins)
    diary.await_gone(*rejoins)
    assert diary.strangers == set()


def test_members_are_lost_and_come_back(watching: Watching, diary: Diary) -> None:
    members = watching.members
    diary.caused("a member killed", "MemberDown", "ClusterTooSmall")
    members.kill(3)
    diary.await_came("MemberDown", "ClusterTooSmall")
    assert diary.alarms.there()["ClusterTooSmall"] is False, "two messages for one member"

    diary.caused("two of three members killed", "NoPrimary", "NoWriter")
    members.kill(2)
    diary.await_came("NoPrimary", "NoWriter")
    assert diary.notified() <= {"NoPrimary", "WritesWait"}, "several messages for one quorum"
    a_person_understands(watching)
    members.start(2)
    diary.healed("NoPrimary", "NoWriter")
    diary.await_gone("NoPrimary", "NoWriter")

    with (members.scratch / "user.cnf").open("a") as user:
        user.write(_SLOW)
    members.wipe(3)
    members.start(3)
    diary.healed("MemberDown", "ClusterTooSmall")
    diary.caused("a slow transfer of the whole data", "DonorForLong")
    diary.await_came("DonorForLong")
    diary.await_gone("MemberDown", "ClusterTooSmall")
    diary.healed("DonorForLong")
    members.synced(1, 2, 3, seconds=_SLOW_SECONDS)
    diary.await_gone("DonorForLong")
    assert diary.strangers == set()


def a_person_understands(watching: Watching) -> None:
    """Check the mail and the post about a lost quorum, which Alertmanager sends after half a minute."""
    summary = "The database has lost its quorum, and no member accepts writes"
    helps = "docs/runbooks/cluster.md#quorum-is-lost"

    def mails() -> list[dict[str, object]]:
        return [letter for letter in watching.letters() if letter.get("subject") == f"[tried] {summary}"]

    eventually("a mail", lambda: bool(mails()), 90)
    (mail,) = mails()
    print(mail["subject"], mail["text"], sep="\n\n")
    assert (mail["to"], mail["tls"]) == (["dba@example.com", "boss@example.com"], True)
    lines = str(mail["text"]).splitlines()
    assert (lines[0], lines[2]) == (summary, f"  what to do  {helps}")
    assert "https://db-1.test:9093" in lines
    posts = [
        letter["post"]["commonAnnotations"] for letter in watching.letters() if letter.get("path") == "/a-key"
    ]
    assert {"summary": summary, "help": helps} in posts


def test_two_histories(watching: Watching, diary: Diary) -> None:
    members = watching.members
    settings = members.scratch / "user.cnf"
    settings.write_text(settings.read_text().replace(_SLOW, ""))
    members.stop(3)
    members.wipe(3)
    diary.caused("a member bootstrapped by itself", "TwoClusters", "ClusterTooSmall")
    diary.caused("the same, while it starts", "MemberDown")
    members.start(3, permit="permit-3", more=["GALERA_CLUSTER_NAME=other"])
    members.synced(3, size=1)
    # Its data is new. Without the account, monitoring could not see its cluster UUID.
    watching.let_in(3)
    diary.await_came("TwoClusters", "ClusterTooSmall")
    assert diary.alarms.there()["ClusterTooSmall"] is False
    members.wipe(3)
    members.start(3)
    members.synced(1, 2, 3)
    diary.healed("TwoClusters", "ClusterTooSmall", "MemberDown")
    diary.await_gone("TwoClusters", "ClusterTooSmall", "MemberDown")
    diary.await_gone("WritesWait", seconds=400)
    assert diary.strangers == set()


def test_nobody_takes_the_messages(watching: Watching, diary: Diary) -> None:
    """The last test, since the alert stays for ten minutes after the last failed message."""
    diary.caused("nobody takes mail and posts any more", "AlertsUnsent", "CertificateEnds")
    docker("stop", f"{watching.members.prefix}-letterbox")
    watching.certificate_ends(days=20)
    diary.await_came("AlertsUnsent", seconds=240)
    fire = {("AlertsUnsent", "email"), ("AlertsUnsent", "webhook")}
    eventually("both receivers", lambda: fire <= alerts_in_status(watching), 60)
    assert diary.strangers == set()
