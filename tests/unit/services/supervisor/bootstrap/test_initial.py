"""Tests what becomes of the bootstrap permit in the volume."""

import shutil
from compression import zstd

import pytest

from galera_swarm.services.supervisor.bootstrap.init_scripts import InitScripts
from galera_swarm.services.supervisor.flavors.errors import SetupError
from tests.unit.services.supervisor.data.volumes import IdleMember

DUMP = "-- MySQL dump 10.13  Distrib 8.0.36, for Linux (x86_64)\nCREATE TABLE `t` (`n` int);\n"


@pytest.fixture
def member(tmp_path, monkeypatch) -> IdleMember:
    """Return one with a permit, whose init scripts do nothing."""
    monkeypatch.setattr("os.sync", lambda: None)  # It would wait for all disks of this machine.
    monkeypatch.setattr(InitScripts, "run", lambda _: None)
    member = IdleMember(tmp_path)
    member.put({".galera-swarm/birth/initdb.d/1.sql": "SELECT 1;"})
    member.volume.write("birth/permit", "permit-1\ndigest")
    member.bootstrap.load_permit()
    return member


def fail() -> None:
    message = "no room"
    raise SetupError(message)


def test_a_failure_withdraws_the_permit_and_records_why(member: IdleMember, capfd) -> None:
    member.flavor.on_install = fail
    assert not member.bootstrap.create_data()
    member.bootstrap.load_permit()
    assert member.state.permit == ""
    assert "failed: no room" in capfd.readouterr().out
    assert [path.name for path in member.keep.iterdir()] == ["refused"]
    refused = {path.name: path.read_text() for path in member.keep.glob("refused/*")}
    assert refused == {"permit": "permit-1\ndigest\n", "reason": "no room\n"}, "a dump takes room"


@pytest.mark.skipif(not shutil.which("zstd"), reason="needs zstd")
@pytest.mark.parametrize(
    ("text", "reason"),
    [("\n", "is empty"), (DUMP, "is a truncated dump"), (f"{DUMP}-- Dump completed\n", ""), ("DO 1;", "")],
    ids=["empty", "truncated", "complete", "no dump"],
)
def test_an_incomplete_dump_in_zstd_is_refused(member: IdleMember, text: str, reason: str) -> None:
    (member.keep / "birth/initdb.d/2.sql.zst").write_bytes(zstd.compress(text.encode()))
    assert member.bootstrap.create_data() == member.bootstrap.has_data() == (not reason)
    assert (f"the init script 2.sql.zst {reason}" in member.volume.read("refused/reason")) == bool(reason)


def test_a_kill_during_the_withdrawal_causes_no_retry(member: IdleMember) -> None:
    member.volume.write("birth/reason", "no room")
    member.bootstrap.load_permit()
    assert (member.state.permit, member.volume.read("refused/reason")) == ("", "no room")


def test_a_new_permit_after_a_failure_is_used(member: IdleMember) -> None:
    """An earlier release does not know about failures, and writes the permit as it always did."""
    member.put({".galera-swarm/refused/reason": "no room\n"})
    member.bootstrap.load_permit()
    assert member.bootstrap.create_data()
    assert not member.volume.has("refused")
    assert (member.data / "galera-swarm-birth").read_text() == "permit-1\n"
    assert (member.data / "ibdata1").exists()


@pytest.mark.parametrize("fails", [False, True])
def test_scripts_that_arrive_meanwhile_are_not_mixed_with_the_old(member, capfd, fails) -> None:
    def replace_offer() -> None:
        member.volume.write("birth/permit", "permit-1\nnew")
        if fails:
            fail()

    member.flavor.on_install = replace_offer
    assert not member.bootstrap.create_data()
    assert capfd.readouterr().out.endswith("the init scripts have changed; starting again\n")
    member.bootstrap.place_data()
    member.bootstrap.load_permit()
    assert (member.state.permit, member.bootstrap.has_data()) == ("permit-1", False)
