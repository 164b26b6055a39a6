"""An upgrade to a newer release needs a recent backup, or takes one."""

import time
from pathlib import Path
from typing import Any

import pytest

from providers.galera import GaleraError, backup_first
from providers.galera.backup_first import ensure_backup
from providers.galera.upgrade_path import MemberRun, Release
from tests.unit.providers.galera.fake_server import FakeNetwork, ssh

#: A server with an agent: `backups` has the time of the last one, `fails` why there is no other.
_DOCKER = """#!/bin/sh
root=${0%/*}
case "$*" in
ps*) echo "aa galera-1"; [ -e "$root/backups" ] && echo "bb backup-1"; exit 0 ;;
"exec bb "*"ask health") printf 'backup\\t%s\\tgood\\t\\nproof\\t0\\tnone\\t\\n' "$(cat "$root/backups")" ;;
"exec bb "*"ask turn") echo galera-3 ;;
"exec bb "*"start take") echo taken >>"$root/taken" ;;
"exec bb "*"look take 1")
    [ -e "$root/seen" ] || { touch "$root/seen"; printf 'running\\nbacks up\\n'; exit; }
    [ ! -e "$root/fails" ] || { printf '1\\n'; cat "$root/fails"; exit; }
    printf '0\\nis in the store\\n' ;;
*) exit 7 ;;
esac
"""
LONG_AGO = 5


@pytest.fixture
def network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeNetwork:
    made = FakeNetwork(tmp_path, 3)
    monkeypatch.setattr(backup_first, "connect", made.connect)
    monkeypatch.setattr("providers.patience.time.sleep", lambda _: None)
    for server in made.servers:
        (server.root / "docker").write_text(_DOCKER)
        (server.root / "backups").write_text(str(LONG_AGO))
    return made


def upgraded(
    network: FakeNetwork, to: str = "11.4.9-MariaDB", *running: str, has_agents: bool = False
) -> list[bool]:
    """Return the servers on which a backup was taken."""
    members: list[dict[str, Any]] = [
        {"member": f"galera-{n}", "ssh": ssh(server)} for n, server in enumerate(network.servers, 1)
    ]
    versions = running or ("10.11.14", "10.11.14", "10.11.14")
    runs = [
        MemberRun(member=member["member"], release=Release(server=version))
        for member, version in zip(members, versions, strict=True)
    ]
    ensure_backup(members, runs, "mariadb:11.4", Release(server=to), has_agents=has_agents)
    return [(server.root / "taken").exists() for server in network.servers]


def test_the_member_whose_turn_it_is_is_backed_up_and_waited_for(network: FakeNetwork) -> None:
    network.servers[0].is_up = False
    assert upgraded(network) == [False, False, True]
    assert (network.servers[2].root / "seen").exists()


@pytest.mark.parametrize(
    ("to", "running"),
    [
        ("10.11.14-MariaDB", ()),
        ("11.4.9", ("10.11.14", "11.4.9", "10.11.14")),
        ("10.11.19", ("10.11.14", "10.11.19", "10.11.14")),
    ],
    ids=["the same release", "an upgrade that has begun", "a minor one that has begun"],
)
def test_no_agent_is_contacted(network: FakeNetwork, to: str, running: tuple[str, ...]) -> None:
    assert not any(upgraded(network, to, *running))
    assert not any(server.commands for server in network.servers)


def test_a_minor_upgrade_takes_a_backup_too(network: FakeNetwork) -> None:
    assert upgraded(network, "10.11.19-MariaDB") == [False, False, True]


def test_a_fresh_backup_is_enough(network: FakeNetwork) -> None:
    for server in network.servers:
        (server.root / "backups").write_text(str(int(time.time()) - 80_000))
    assert not any(upgraded(network))


def test_a_stack_without_backups_is_upgraded_without_one(network: FakeNetwork) -> None:
    for server in network.servers:
        (server.root / "backups").unlink()
    assert not any(upgraded(network))
    with pytest.raises(GaleraError, match="no backup agent is running to take a backup first; no member was"):
        upgraded(network, has_agents=True)


def test_no_member_is_touched_if_the_backup_fails(network: FakeNetwork) -> None:
    (network.servers[2].root / "fails").write_text("the store did not answer in time\n\n")
    with pytest.raises(GaleraError, match=r"failed: the store did not answer in time; no member was touched"):
        upgraded(network)
