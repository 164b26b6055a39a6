"""A member's wsrep status, and the expected size of its cluster."""

import pytest

from providers.galera.member_view import (
    awaits_upgrade,
    data_kilobytes,
    expected_size,
    own_tables,
    place_label,
    resume_roll,
    sql_view,
)
from providers.swarm.docker_view import SERVER_LABEL, Node
from tests.unit.providers.fake_manager import FakeManager


@pytest.mark.parametrize(
    ("names", "absent", "size"),
    [
        ("galera-1\ngalera-2\ngalera-3\n", [], 3),
        ("galera-1\ngalera-2\ngalera-3\n", ["galera-3"], 2),
        ("galera-1\n", ["galera-9"], 1),
        ("", [], 1),
    ],
)
def test_expected_size(names: str, absent: list[str], size: int) -> None:
    assert expected_size(FakeManager(names), "galera", absent) == size


@pytest.mark.parametrize(("answer", "kilobytes"), [("385024\n", 385024), ("", 0), ("du: gone\n", 0)])
def test_data_kilobytes(answer: str, kilobytes: int) -> None:
    assert data_kilobytes(FakeManager(answer), "c") == kilobytes


@pytest.mark.parametrize(
    ("output", "status", "tables"),
    [
        ('JSON\n{"tables": "behind"}', 0, "behind"),
        ("tables=failed 3 a=b\n", 0, "failed 3 a=b"),
        ('JSON\n{"tables": ""}', 0, ""),
        ("JSON\n", 0, None),
        ("JSON\n", 124, None),
        ("", 1, None),
    ],
    ids=["asked", "older member", "reports nothing", "no reply", "hangs", "no container"],
)
def test_unknown_system_tables_differ_from_unreported_ones(
    output: str, status: int, tables: str | None
) -> None:
    assert own_tables(FakeManager(output, exit_status=status), "c") == tables


def test_sql_view_of_a_joiner_that_says_little(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("providers.galera.member_view.values", lambda _connection, _statement: {})
    seen = sql_view(object())  # type: ignore[arg-type]
    assert (seen.size, seen.is_synced) == (0, False)


@pytest.mark.parametrize(
    ("state", "component", "ready", "is_synced"),
    [
        ("Synced", "Primary", "ON", True),
        ("Synced", "Primary", "OFF", False),
        ("Synced", "non-Primary", "ON", False),
        ("Donor/Desynced", "Primary", "ON", False),
    ],
)
def test_sql_view(
    state: str, component: str, ready: str, is_synced: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    answers = {
        "wsrep_local_state_comment": state,
        "wsrep_cluster_status": component,
        "wsrep_ready": ready,
        "wsrep_cluster_size": "3",
        "version": "10.11.19-MariaDB",
        "wsrep_node_address": "10.77.0.4",
    }
    monkeypatch.setattr("providers.galera.member_view.values", lambda _connection, _statement: answers)
    seen = sql_view(object())  # type: ignore[arg-type]
    assert (seen.size, seen.version, seen.address) == (3, "10.11.19-MariaDB", "10.77.0.4")
    assert seen.is_synced is is_synced


def server(number: int, *services: str) -> Node:
    """Return a node that is a server of the stack, with places of these services."""
    labels = {SERVER_LABEL: f"db-{number}", **{place_label(service): "yes" for service in services}}
    return Node(
        node_id=f"n{number}",
        hostname="h",
        role="manager",
        state="ready",
        availability="active",
        labels=labels,
        reachable=True,
        address="a",
    )


ONE = "galera 3/3 (max 1 per node)\n"
LABELLED = [server(number, "galera") for number in (1, 2, 3)]


@pytest.mark.parametrize(
    ("services", "servers", "absent", "size"),
    [
        (ONE, LABELLED, [], 3),
        ("galera 1/3 (max 1 per node)\n", LABELLED, [], 3),
        (
            f"{ONE}galera-scale 2/2 (max 1 per node)\n",
            [LABELLED[0], server(2, "galera", "galera-scale"), server(3, "galera", "galera-scale")],
            [],
            5,
        ),
        (f"{ONE}galera-scale 0/0 (max 1 per node)\n", LABELLED, [], 3),
        ("galera 2/3 (max 1 per node)\n", LABELLED, ["galera-db-3"], 2),
        ("galera 2/2 (max 1 per node)\n", LABELLED, [], 2),
        ("galera 2/3 (max 1 per node)\n", [*LABELLED[:2], server(3)], [], 2),
        ("galera 2/3 (max 1 per node)\n", [*LABELLED[:2], server(3)], ["galera-db-3"], 2),
        ("galera-1 1/1\ngalera-2 0/0\ngalera-3 0/1\n", [], [], 3),
    ],
    ids=[
        "all there",
        "two of them away",
        "two services",
        "a service that ends",
        "one permanently lost",
        "a place that is about to go",
        "a server that took another's place",
        "and the one before was named as permanently lost",
        "pinned ones",
    ],
)
def test_expected_size_by_tasks_and_places(
    monkeypatch: pytest.MonkeyPatch, services: str, servers: list[Node], absent: list[str], size: int
) -> None:
    monkeypatch.setattr("providers.galera.member_view.nodes", lambda _: servers)
    assert expected_size(FakeManager(services), "galera", absent) == size


OLD, NEW = "mariadb:10.11", "mariadb:11.8"


@pytest.mark.parametrize(
    ("images", "present", "later"),
    [
        ([NEW, NEW, OLD], (1, 2), ["galera-3"]),
        ([NEW, OLD, OLD], (1,), ["galera-2", "galera-3"]),
        # While one with the older image is there, the other can join it.
        ([NEW, OLD, OLD], (1, 2), []),
        ([NEW, NEW, OLD], (1, 3), []),
        ([NEW, NEW, NEW], (1, 2), []),
        ([NEW, NEW, OLD], (1, 2, 3), []),
    ],
)
def test_members_that_are_missing_only_until_the_upgrade_reaches_them(
    images: list[str], present: tuple[int, ...], later: list[str]
) -> None:
    manager = FakeManager("".join(f"galera-{n} {image}\n" for n, image in enumerate(images, 1)))
    members = ",".join(f"aaaa/galera-{n}/10.0.0.{n}:3306" for n in present)
    member = FakeManager(f'JSON\n{{"view_now": "bd20a5df {members}"}}')
    assert awaits_upgrade(manager, member, "c", "galera", "galera-1") == later


@pytest.mark.parametrize(
    ("replicas", "members", "is_resumed"),
    [
        ("3/3 (max 1 per node)\n", 3, True),
        ("2/3 (max 1 per node)\n", 3, False),
        ("2/3 (max 1 per node)\n", 2, True),
        ("3/3 (max 1 per node)\n1/2 (max 1 per node)\n", 5, False),
    ],
    ids=["all run", "one starts", "one is permanently lost", "one of another service starts"],
)
def test_a_paused_roll_goes_on_only_while_all_members_run(
    replicas: str, members: int, is_resumed: bool
) -> None:
    manager = FakeManager(replicas)
    assert resume_roll(manager, "galera", "galera", members) == is_resumed
    assert any("service update" in command for command in manager.commands) == is_resumed
