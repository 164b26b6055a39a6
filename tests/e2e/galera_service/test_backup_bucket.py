"""A repository in a bucket of a real S3 server, from the first backup to a restore."""

import time
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from galera_swarm.cli.operations.backup.extract import extract, read_request
from tests.e2e.galera_service.backups import PASSWORD, Agents, restored
from tests.e2e.galera_service.bucket import CREDENTIALS, READ_ONLY_CREDENTIALS, s3_storage
from tests.e2e.galera_service.members import Ledger, Members, docker

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]


def stop_while_creating_the_repository(agents: Agents) -> None:
    agents.start(3)
    agents.do(3, "start", "take")
    stop = "until grep -qszx '[i]nit' /proc/[0-9]*/cmdline; do sleep 0.05; done; kill 1"
    docker("exec", agents.name(3), "timeout", "60", "sh", "-c", stop, check=False)
    docker("wait", agents.name(3), timeout=60)


def test_a_bucket_has_all_that_a_restore_needs_and_damage_in_it_is_found(
    backed_up: Members, agents: Agents, monkeypatch: pytest.MonkeyPatch
) -> None:
    with s3_storage(backed_up) as storage:
        agents.remove(1, 2, 3)
        agents.secret("s3", CREDENTIALS)
        agents.secret("repository", f"s3:{storage.url}/shop/a/b")
        stop_while_creating_the_repository(agents)
        assert "/buckets/shop/a/b/config" in dict(storage.objects("/buckets/shop/a/b"))

        # A power cut leaves only the key. With anything beside it, the key must stay.
        key = next(storage.objects("/buckets/shop/a/b/keys"))[0]
        kept, unfinished = (key.replace("/a/b/", place) for place in ("/a/damaged/", "/a/c/"))
        for path in (kept, unfinished, kept.replace("/keys/", "/snapshots/")):
            storage.write(path, storage.read(key))
        agents.secret("repository", f"s3:{storage.url}/shop/a/damaged")
        agents.start(3)
        assert "bring that file back" in agents.run(3, "take")[1]
        assert storage.read(kept)
        agents.remove(3)
        agents.secret("repository", f"s3:{storage.url}/shop/a/c")
        agents.start(1, 2, 3)
        with Ledger(backed_up, (1,)) as ledger:
            status, output = agents.run(3, "take")
            assert status == "0", output
            time.sleep(3)  # rows after the backup
        time.sleep(1.1)  # the log knows whole seconds
        moment = datetime.fromtimestamp(int(time.time()), UTC)
        time.sleep(1.1)
        backed_up.sql(1, "DROP TABLE ledger.rows_")
        agents.await_reach(moment)

        packs = [path for path, size in storage.objects("/buckets/shop/a/c/data") if size > 50_000]
        whole = {path: storage.read(path) for path in packs}
        assert whole
        for path, content in whole.items():
            storage.write(path, content[:1000] + b"damage" + content[1006:])
        status, output = agents.run(2, "prove", "-")
        assert (status, "there is no other one in the repository" in output) == ("1", True), output
        for path, content in whole.items():
            storage.write(path, content)
        status, output = agents.run(2, "prove", "-")
        assert status == "0", output

        agents.secret("source_s3", READ_ONLY_CREDENTIALS)
        agents.secret("source_repository", f"s3:{storage.url}/shop/a/c")
        agents.secret("source_password", PASSWORD)
        readers = [replace(agent, reads_source=True) for agent in agents.named(1, 2, 3)]
        extract(readers, read_request([], ["ledger"], "as_a_clone"), to=moment.isoformat(), backup="")
        copied = {row[0] for row in backed_up.sql(1, "SELECT id FROM as_a_clone.rows_")}
        assert copied >= {row for _, row in ledger.acknowledged}

        restored(backed_up, agents, monkeypatch, to=f"{moment:%Y-%m-%d %H:%M:%S}")
        ledger.verify(1, 2, 3)
