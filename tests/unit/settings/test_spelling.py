"""Values as people write them: taken where one meaning is left, refused where it would take a guess."""

from typing import Any

import pytest

from galera_swarm.settings.model import StackConfig
from tests.unit.settings.config import problems_of, sound, spoil

PLAIN: list[tuple[str, Any, Any]] = [
    ("servers.count", "3", 3),
    ("servers.count", " 5\n", 5),
    ("servers.count", 3.0, 3),
    ("database.port", "3306", 3306),
    ("servers.disks", ["25", 10], (25, 10)),
    ("host.firewall", "no", False),
    ("host.firewall", "On", True),
    ("etcd.enabled", "TRUE", True),
    ("database.databases[0].allowDrop", "yes", True),
    ("servers.billing", "Monthly", "monthly"),
    ("host.dataDisk.filesystem", "EXT4", "ext4"),
    ("database.upgradePast", [11.4, "10.11"], ("11.4", "10.11")),
    ("database.databases[0].charset", "UTF8MB4", "utf8mb4"),
    ("database.databases[0].collation", "utf8mb4_Bin", "utf8mb4_bin"),
]


@pytest.mark.parametrize(("key", "given", "meant"), PLAIN)
def test_a_plain_meaning_is_taken(key: str, given: Any, meant: Any) -> None:
    assert _at(sound(spoil({key: given})).config, key) == meant


@pytest.mark.parametrize(
    ("key", "given"),
    [
        ("servers.count", "3.5"),
        ("servers.count", "0x3"),
        ("servers.count", "٣"),
        ("servers.count", ""),
        ("servers.count", True),
        ("database.port", "3,306"),
        ("host.firewall", "maybe"),
        ("host.firewall", 1),
        ("servers.billing", "per hour"),
        ("servers.billing", 1.5),
        # Of these the engine has kept the value, not what stood there: 010 is 8 by now, and 1.10 is 1.1.
        ("database.rootPassword", 8),
        ("database.image", 1.1),
        ("database.databases[0].name", True),
    ],
)
def test_what_would_take_a_guess_is_refused(key: str, given: Any) -> None:
    assert [problem.key for problem in problems_of(spoil({key: given}))] == [key]


@pytest.mark.parametrize(
    ("key", "given", "words"),
    [
        ("loadBalancer.public", "writer", "must be a list of these: writer, reader, stats"),
        ("database.upgradePast", "11.4", "must be a list of these: 10.11, 11.4, 11.8, 12.3"),
        ("database.users", "shop", "must be a list of mappings"),
    ],
)
def test_one_thing_in_the_place_of_a_list_is_reported_what_it_holds(key: str, given: str, words: str) -> None:
    assert [problem.text for problem in problems_of(spoil({key: given}))] == [words]


def _at(config: StackConfig, key: str) -> Any:
    value: Any = config.model_dump(by_alias=True)
    for step in key.replace("[0]", ".0").split("."):
        value = value[int(step) if step.isdigit() else step]
    return value
