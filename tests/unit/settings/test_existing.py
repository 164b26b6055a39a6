"""`servers.existing`: what is accepted, and the one message for each mistake."""

from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.workstation.stack_endpoint import key_files_of, lists_servers
from tests.unit.settings.config import MISSING, problems_of, sound, spoil

LISTED = {
    "servers": {
        "existing": [
            {"name": "db-2", "host": "db2.example.com", "port": 2222, "jumpHost": "ops@bastion.example.com"},
            {"name": "db-1", "host": "192.0.2.11", "privateIp": "10.0.0.11", "user": "deploy"},
            {
                "name": "db-3",
                "host": "2001:db8::3",
                "dataDisk": "/dev/disk/by-id/scsi-0:1",
            },
        ]
    }
}
FIRST = "servers.existing[0]"


def test_the_list_alone_is_a_whole_configuration() -> None:
    settings = sound(spoil({"network.subnet": "10.200.0.0/24"}, LISTED))
    assert settings.warnings == ()
    assert [(member.name, member.server.fqdn) for member in settings.members] == [
        (f"galera-{n}", f"db-{n}") for n in (1, 2, 3)
    ]
    assert len(settings.managers) == 3


@pytest.mark.parametrize(
    ("changes", "key", "words"),
    [
        ({"servers.existing": []}, "servers.existing", "at least 1 item"),
        ({"servers.existing": "db-1"}, "servers.existing", "a list of mappings"),
        ({f"{FIRST}.host": MISSING}, f"{FIRST}.host", "is required"),
        ({f"{FIRST}.name": MISSING}, f"{FIRST}.name", "is required"),
        ({f"{FIRST}.name": "DB_2"}, f"{FIRST}.name", ""),
        ({f"{FIRST}.host": "root@db2:22"}, f"{FIRST}.host", "user and port have keys of their own"),
        ({f"{FIRST}.port": 0}, f"{FIRST}.port", "from 1 to 65535"),
        ({f"{FIRST}.user": "two words"}, f"{FIRST}.user", "must be a user name"),
        ({f"{FIRST}.keyFile": "~nobody-here/key"}, f"{FIRST}.keyFile", "file that exists"),
        (
            {f"{FIRST}.keyFile": "-----BEGIN OPENSSH PRIVATE KEY-----\ngeheim"},
            f"{FIRST}.keyFile",
            "file that exists",
        ),
        ({f"{FIRST}.jumpHost": "a.example.com,b.example.com"}, f"{FIRST}.jumpHost", "one host"),
        ({f"{FIRST}.hostKey": "SHA256:abc"}, f"{FIRST}.hostKey", "ssh-keyscan"),
        ({f"{FIRST}.privateIp": "10.0.0.12/24"}, f"{FIRST}.privateIp", "IPv4 address"),
        ({f"{FIRST}.dataDisk": "auto"}, f"{FIRST}.dataDisk", "such as /dev/sdb"),
        ({f"{FIRST}.keyfile": "x"}, f"{FIRST}.keyfile", "did you mean"),
        ({f"{FIRST}.name": "db-1"}, "servers.existing[1].name", "list each machine once"),
        ({f"{FIRST}.privateIp": "10.0.0.11"}, "servers.existing[1].privateIp", "list each machine once"),
        (
            {FIRST: {"name": "db-2", "host": "192.0.2.11"}},
            "servers.existing[1].host",
            "list each machine once",
        ),
        ({"servers.count": 5}, "servers.count", "applies to servers that are ordered"),
        ({"host.dataDisk.device": "/dev/sdb"}, "host.dataDisk.device", "in its dataDisk"),
        ({"host.dataDisk.filesystem": "none"}, "host.dataDisk.filesystem", "contradicts dataDisk"),
        ({"host.ntpServers": ["time.example.com"]}, "host.ntpServers", "keep their own time service"),
        ({"database.members": 5}, "database.members", "must be 3 or less"),
    ],
)
def test_one_mistake_is_one_message(changes: dict[str, Any], key: str, words: str) -> None:
    (problem,) = [problem for problem in problems_of(spoil(changes, LISTED)) if not problem.is_warning]
    assert problem.key == key
    assert words in problem.text
    assert "geheim" not in str(problem)


@pytest.mark.parametrize(
    ("given", "parts"),
    [
        ("bastion", ("deploy", "bastion", 22)),
        ("ops@10.0.0.1:2200", ("ops", "10.0.0.1", 2200)),
        ("ops@[2001:db8::1]:2200", ("ops", "2001:db8::1", 2200)),
    ],
)
def test_the_forms_of_a_jump_host(given: str, parts: tuple[str, str, int]) -> None:
    assert ExistingServer.model_validate({"user": "deploy", "jumpHost": given}).jump == parts


@pytest.mark.parametrize(
    ("servers", "key_files"),
    [
        (
            "\n    existing:\n      - {name: a, keyFile: ~/.ssh/a}\n"
            "      - name: b\n        keyFile: 'b c'\n",
            ["~/.ssh/a", "b c"],
        ),
        ("\n    domain: x.test\n    existing:\n    - name: a\n      keyFile: My Keys/k\n", ["My Keys/k"]),
        (" {existing: [{name: a, host: b}]}\n", []),
        (""" '{"existing": [{"name": "a", "keyFile": "k"}]}'\n""", ["k"]),
        ("\n    count: 3\n    # existing: [{keyFile: k}]\n    notes: 'existing: yes'\n", None),
    ],
)
def test_the_list_is_found_without_validation(
    tmp_path: Path, servers: str, key_files: list[str] | None
) -> None:
    file = tmp_path / "Pulumi.prod.yaml"
    file.write_text(f"config:\n  galera-swarm:servers:{servers}  galera-swarm:host:\n    firewall: true\n")
    assert (lists_servers(file), key_files_of(file)) == (key_files is not None, key_files or [])
