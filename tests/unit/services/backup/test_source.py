"""Another stack's repository is only read, and its cluster need not have our name."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.backup.backup_agent.agent import connect
from galera_swarm.services.backup.backup_agent.config import Config
from galera_swarm.services.backup.backup_agent.errors import BackupError
from galera_swarm.services.backup.backup_agent.repository import Repository
from tests.unit.services.backup.made import snapshot


def source(directory: Path, clusters: str, wanted: str = "") -> Repository:
    """Return a source repository with a fake restic, which records its arguments and lists one backup per
    cluster.
    """
    listed = [{**snapshot(name, "full", "at=5"), "hostname": name} for name in clusters.split()]
    return source_with(directory, listed, wanted)


def source_with(directory: Path, listed: list[dict[str, object]], wanted: str = "") -> Repository:
    restic = directory / "restic"
    restic.write_text(f"#!/bin/sh\necho \"$@\" >>{directory}/calls\necho '{json.dumps(listed)}'\n")
    restic.chmod(0o755)
    config = Config(member="m", cluster="ours", peers="p", member_host="m", restic=restic)
    return connect(replace(config, secrets_dir=directory, source_cluster=wanted), to_source=True).repository


@pytest.mark.parametrize(("clusters", "wanted"), [("shop", ""), ("blog shop", "shop")])
def test_the_backups_of_the_one_or_the_named_cluster(tmp_path: Path, clusters: str, wanted: str) -> None:
    assert [entry.id for entry in source(tmp_path, clusters, wanted).catalogue().backups] == ["shop"]
    assert "backup_source_repository" in (tmp_path / "calls").read_text()


@pytest.mark.parametrize(("clusters", "wanted"), [("blog shop", ""), ("blog shop", "shpo")])
def test_no_cluster_is_guessed(tmp_path: Path, clusters: str, wanted: str) -> None:
    with pytest.raises(BackupError, match="clusterName to a cluster in that repository: blog, shop"):
        source(tmp_path, clusters, wanted).catalogue()


def test_a_former_owner_sees_the_backups_of_the_stack_that_took_over(tmp_path: Path) -> None:
    own = Config(member="m", cluster="ours", peers="p", member_host="m", secrets_dir=tmp_path).switch
    taken_over = [
        snapshot("old", "full", "at=1", f"line=x.1.{own}"),
        snapshot("o", "owner", "turn=2", "uuid=u", "switch=heir"),
        snapshot("new", "full", "at=2", "line=y.1.heir"),
    ]
    found = source_with(tmp_path, [{**entry, "hostname": "ours"} for entry in taken_over]).catalogue()
    assert [entry.id for entry in found.backups] == ["old", "new"]


@pytest.mark.parametrize("words", ["init", "backup", "forget --no-lock", "prune", "unlock", "snapshots"])
def test_nothing_that_writes_or_locks_is_started(tmp_path: Path, words: str) -> None:
    with pytest.raises(BackupError, match="is read-only"):
        source(tmp_path, "shop").restic.run(*words.split())
    assert not (tmp_path / "calls").exists()
