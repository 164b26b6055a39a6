"""Tests what a power cut after a schema change means for the data."""

import os
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.data.schema_sync import SchemaSync
from tests.unit.services.supervisor.data.volumes import CRASHED, UUID_A, IdleMember, recovered, summary


@pytest.mark.parametrize(
    ("afterwards", "flaw"),
    [
        ("ddl reboot", "ddl"),
        ("reboot", "no"),
        ("ddl", "no"),
        ("ddl sync reboot", "no"),
        ("ddl stop reboot", "no"),
    ],
)
def test_a_power_cut_before_ddl_was_synced_requires_an_sst(
    tmp_path: Path, afterwards: str, flaw: str
) -> None:
    member, boots = IdleMember(tmp_path), ["first"]
    member.with_data(CRASHED)
    member.put({"ibtmp1": ""})
    member.flavor.log = recovered(UUID_A, 42)
    saved, schema = member.data / "grastate.dat", SchemaSync(member.volume, lambda: boots[-1])
    steps = {
        "sync": schema.turn,
        "ddl": lambda: os.utime(saved, (0, saved.stat().st_mtime + 1)),
        "stop": (member.data / "ibtmp1").unlink,
        "reboot": lambda: boots.append("second"),
    }
    for step in ("sync", *afterwards.split()):
        steps[step]()
    SchemaSync(member.volume, lambda: boots[-1]).mark_if_unsynced()
    assert summary(member.find()) == f"position 42 {flaw}"
