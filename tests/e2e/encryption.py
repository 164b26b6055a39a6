"""TLS of a deployed stack in either mode, as seen by clients and by a capture on its private network."""

import ssl

import pymysql

from galera_swarm.sandbox.nodes.layout import PRIVATE_NETWORK
from tests.e2e.cluster import Cluster
from tests.e2e.packet_capture import WORD, capturing
from tests.e2e.stack import Stack, await_condition
from tests.e2e.witness import sizes_seen_during_up, witnessed

#: The statement itself does not contain the marker word.
_INSERT = f"INSERT INTO overheard.words VALUES (NULL, REPEAT(REVERSE('{WORD[::-1]}'), 99))"


def believes(cluster: Cluster, authority: str) -> bool:
    """Return whether a client that trusts only this CA can connect to each member."""
    for endpoint in cluster.endpoints:
        context = ssl.create_default_context(cadata=authority)
        try:
            pymysql.connect(
                host=endpoint.host, port=endpoint.port, user="root", password=cluster.password, ssl=context
            ).close()
        except pymysql.OperationalError as exc:
            if "certificate verify failed" not in str(exc):
                raise
            return False
    return True


def changes_over_and_back(stack: Stack, cluster: Cluster) -> None:
    """Switch from `members: required` to plain text, which shows that the capture works, and back."""
    for wanted in ("optional", "none", "optional", "required"):
        stack.set("database.tls.members", wanted)
        with witnessed(cluster) as witness:
            assert sizes_seen_during_up(stack, cluster) <= {"2", "3"}
            cluster.await_synced()
        print(f"members {wanted}: {witness.longest_pause_seconds:.1f} s without a write")
        if wanted == "optional":
            _is_plaintext(cluster, "SST")  # a member that needs an SST meanwhile can join
        else:
            captured = {way: _is_plaintext(cluster, way) for way in ("replication", "IST", "SST")}
            assert captured == dict.fromkeys(captured, wanted == "none")
    assert stack.changes() == {}


def _is_plaintext(cluster: Cluster, way: str) -> bool:
    """Return whether a row that reaches the last member this way crosses the network in plain text."""
    first, *_, last = cluster.members
    cluster.ask(first, "CREATE DATABASE IF NOT EXISTS overheard")
    cluster.ask(first, "CREATE TABLE IF NOT EXISTS overheard.words (id SERIAL PRIMARY KEY, word TEXT)")
    captured = bytearray()
    if way == "replication":
        with capturing(PRIVATE_NETWORK, captured):
            cluster.ask(first, _INSERT)
            cluster.ask(last, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT COUNT(*) FROM overheard.words")
    else:
        cluster.stop(last)
        cluster.ask(first, _INSERT)
        if way == "SST":
            cluster.wipe(last)
        with capturing(PRIVATE_NETWORK, captured):
            cluster.start(last)
            cluster.await_synced()
        line = {"SST": "Proceeding with SST", "IST": "Receiving IST"}[way]
        await_condition(line, lambda: line in cluster.log(last), 30)
    assert captured
    return WORD.encode() in captured
