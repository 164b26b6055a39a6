"""Checks of `database.replicateFrom`, and the ids of a stack's binary log."""

from typing import Any

import pytest

from galera_swarm.settings import binary_log
from tests.unit.settings.config import MISSING, problems_of, sound, spoil

KEY = "database.replicateFrom"
ON = {
    f"{KEY}.host": "10.0.0.5",
    f"{KEY}.user": "migrate",
    f"{KEY}.password": "a-word",
    f"{KEY}.authority": "none",
}


@pytest.mark.parametrize(
    ("changes", "key", "words"),
    [
        ({f"{KEY}.host": MISSING}, f"{KEY}.host", "is required"),
        ({f"{KEY}.host": []}, f"{KEY}.host", "is required"),
        ({f"{KEY}.host": "10.0.0.5:3306"}, f"{KEY}.host", "the port has its own key"),
        ({f"{KEY}.host": ["db.example.com", "127.0.0.1"]}, f"{KEY}.host", "own container"),
        ({f"{KEY}.password": MISSING}, f"{KEY}.password", "--secret"),
        ({f"{KEY}.databases": ["mysql"]}, f"{KEY}.databases", "system database"),
        ({f"{KEY}.databases": ["shop,blog"]}, f"{KEY}.databases", "replication filter"),
        ({f"{KEY}.authority": MISSING}, f"{KEY}.authority", "is required"),
        ({f"{KEY}.authority": "ca.pem"}, f"{KEY}.authority", "not a path"),
        ({"database.image": "mariadb:10.6"}, KEY, "10.11 or newer"),
        ({"database.flavor": "percona-xtradb-cluster"}, KEY, "flavor mariadb"),
        (
            {"database.myCnf": "[mysqld]\nslave-parallel-threads = 4\n"},
            "database.myCnf",
            "slave_parallel_threads",
        ),
    ],
)
def test_refused(changes: dict[str, Any], key: str, words: str) -> None:
    errors = [problem for problem in problems_of(spoil(ON | changes)) if not problem.is_warning]
    assert [error.key for error in errors if words in error.text] == [key]


@pytest.mark.parametrize("host", ["10.0.0.5", ["10.0.0.5"]])
def test_one_host_is_a_list_of_one(host: object) -> None:
    settings = sound(spoil(ON | {f"{KEY}.host": host}))
    assert settings.database.replicate_from.host == ("10.0.0.5",)
    assert "wsrep_gtid_mode=ON" in settings.my_cnf
    assert settings.backup.agent_image in settings.images


def service(name: str, **environment: str) -> dict[str, Any]:
    outputs = {"taskSpec": {"containerSpec": {"env": environment}}}
    return {"urn": f"urn::{name}", "type": "docker:index/service:Service", "outputs": outputs}


@pytest.mark.parametrize(
    ("deployed", "is_replica", "expected"),
    [
        pytest.param([], False, None, id="a new stack"),
        pytest.param([service("galera-1"), service("backup-1")], True, None, id="a stack with backups"),
        pytest.param(
            [service("galera-1"), service("replication-1")], True, None, id="its backups are off again"
        ),
        pytest.param(
            [service("galera-1", GALERA_SERVER_ID="1000004")], False, 1000004, id="after the cutover"
        ),
    ],
)
def test_running_stacks_keep_their_ids(deployed: list[Any], is_replica: bool, expected: int | None) -> None:
    assert binary_log.server_id(deployed, is_replica=is_replica) == expected


def test_new_replicas_get_ids_of_their_own() -> None:
    numbers = [binary_log.server_id([service("galera-1")], is_replica=True) for _ in range(5)]
    assert len({1, *numbers}) > 2
    options = binary_log.server_options("[mysqld]\nserver-id=7\n", server_id=numbers[0])
    assert f"wsrep_gtid_domain_id={numbers[0]}\ngtid_domain_id={numbers[0] + 1}\n" in options
    assert "server_id" not in options


@pytest.mark.parametrize(
    ("user_text", "expected"),
    [
        ("", 1000),
        ("[mysqld]\nwsrep-gtid-domain-id = '7'  # Toronto\n", 7),
        ("[mysqld]\nwsrep_gtid_domain_id=7\nloose_wsrep_gtid_domain_id=0\n", 0),
        ("[mysqld]\nwsrep_gtid_domain_id=7K\n", None),
    ],
)
def test_the_configured_domain(user_text: str, expected: int | None) -> None:
    text = user_text + binary_log.server_options(user_text, server_id=1000)
    assert binary_log.cluster_domain(text) == expected
