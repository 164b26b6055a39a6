"""The operator's decisions: overrides, `promote`, `resync` and `acknowledge`."""

from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest

from galera_swarm.services.supervisor.control import recovery
from galera_swarm.services.supervisor.control.recovery import Operator
from galera_swarm.services.supervisor.control.requests import RefusedError
from galera_swarm.services.supervisor.data.kept import RESYNC
from galera_swarm.services.supervisor.member import Phase
from galera_swarm.services.supervisor.sql import SqlError
from galera_swarm.services.supervisor.transfers.failures import SST_FAILURES
from galera_swarm.services.supervisor.volume import CONSENT, DISCARD
from tests.unit.services.supervisor.lifecycle.members import (
    UUID_A,
    FakeClock,
    FakeSession,
    make_unwritable,
    park,
    parts_in,
    run_fake_server,
    set_free_space,
)


@pytest.fixture
def operator(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Operator:
    """Return that of a parked member. A timer fires as soon as it starts."""
    monkeypatch.setattr(recovery.threading, "Timer", lambda _seconds, action: Mock(start=action))
    parts, clock = park(parts_in(tmp_path)), FakeClock()
    return Operator(
        state=parts.state,
        history=parts.own.history,
        kept=parts.kept,
        is_ephemeral=False,
        connect_root=Mock(side_effect=AssertionError),
        stop=Mock(),
        clock=clock,
        sleep=clock.sleep,
        promotion_seconds=0,
    )


class TestOverride:
    """`discard` and `force-bootstrap`."""

    @pytest.mark.parametrize("phase", ["recovering", "birth", "joining", "bootstrapping", "stopping"])
    def test_only_a_parked_member_takes_one(self, operator: Operator, phase: Phase) -> None:
        operator.state.activity = phase
        with pytest.raises(RefusedError, match=f"it is {phase}, and"):
            operator.override("discard", UUID_A, acts_now=False)
        assert not operator.state.volume.has(DISCARD)

    def test_no_other_file_is_written(self, operator: Operator) -> None:
        with pytest.raises(RefusedError, match="no such override"):
            operator.override("../vote", "x", acts_now=False)
        assert not operator.state.volume.has("vote")

    def test_a_full_volume_is_named(self, operator: Operator) -> None:
        make_unwritable(operator.state)
        set_free_space(operator.state, 4)
        with pytest.raises(RefusedError, match="cannot be written; the data volume has only 4 KiB left"):
            operator.override("discard", UUID_A, acts_now=True)

    @pytest.mark.parametrize("phase", ["parked", "failed"])
    def test_one_that_cannot_act_yet_stays(self, operator: Operator, phase: Phase) -> None:
        operator.state.activity = phase
        assert "when a member is Primary" in operator.override("discard", UUID_A, acts_now=False)["outcome"]
        assert operator.state.volume.read(DISCARD) == UUID_A

    @pytest.mark.parametrize(
        ("name", "status", "outcome"),
        [("consent", "synced", "is Primary"), ("discard", "joiner", "takes the data of the Primary")],
    )
    def test_it_stays_until_the_server_runs(
        self, operator: Operator, name: str, status: str, outcome: str
    ) -> None:
        state, seen = operator.state, []
        steps = iter([lambda: setattr(state, "activity", "joining"), lambda: run_fake_server(state, status)])
        operator.clock.on_sleep = lambda: (seen.append(state.volume.read(f"operator/{name}")), next(steps)())
        assert operator.override(name, "value", acts_now=True) == {"outcome": outcome}
        assert seen == ["value"] * 2
        assert not state.volume.has(f"operator/{name}")

    @pytest.mark.parametrize(
        ("name", "phase", "seconds"),
        [
            ("consent", "parked", 60),
            ("discard", "parked", 60),
            ("consent", "failed", 60),
            ("consent", "bootstrapping", 900),
            ("discard", "failed", 900),
        ],
    )
    def test_one_without_effect_is_withdrawn(
        self, operator: Operator, name: str, phase: Phase, seconds: int
    ) -> None:
        """It would apply after a later crash. A recovery may take long."""
        operator.state.publish = lambda *_: None
        operator.clock.on_sleep = lambda: setattr(operator.state, "activity", phase)
        with pytest.raises(RefusedError, match=f"it is {phase} after {seconds} s"):
            operator.override(name, "value", acts_now=True)
        assert not any(map(operator.state.volume.has, (DISCARD, CONSENT)))


class FakeServer:
    """It runs without quorum at seqno 70, and knows one form of the promotion."""

    def __init__(self, operator: Operator, knows: str = "wsrep_provider_options") -> None:
        self.volume, self.knows, self.promoted_with = operator.state.volume, knows, None
        self.seqno: Callable[[], str] = lambda: "70"
        run_fake_server(operator.state, "initialized", is_primary=False)
        operator.connect_root = Mock(return_value=FakeSession(self.reply))

    def reply(self, statement: str) -> list[tuple[str, str]]:
        if "wsrep_last_committed" in statement:
            return [("wsrep_last_committed", self.seqno())]
        if "wsrep_cluster_status" in statement:
            return [("wsrep_cluster_status", "non-Primary" if self.promoted_with is None else "Primary")]
        if not statement.startswith(f"SET GLOBAL {self.knows} ="):
            raise SqlError(1193, f"Unknown variable {statement.split()[2]}")
        self.promoted_with = self.volume.read("lineage")
        return []


class TestPromote:
    """A member without quorum becomes Primary."""

    @pytest.mark.parametrize("knows", ["wsrep_provider_options", "wsrep_provider_pc_bootstrap"])
    def test_the_position_is_in_the_lineage_first(self, operator: Operator, knows: str) -> None:
        server = FakeServer(operator, knows)
        operator.promote("rotated")
        assert server.promoted_with.startswith("70/")
        assert server.volume.read("lineage") == server.promoted_with
        operator.connect_root.assert_called_once_with("rotated")

    @pytest.mark.parametrize("lineage", [None, "7/0123456789ab\n-"])
    def test_a_failure_restores_the_lineage(self, operator: Operator, lineage: str | None) -> None:
        volume = FakeServer(operator, knows="nothing").volume
        if lineage:
            volume.write("lineage", lineage)
        with pytest.raises(RefusedError, match="ERROR 1193: Unknown variable wsrep_provider_options"):
            operator.promote()
        assert ((volume.keep / "lineage").read_text().strip() if volume.has("lineage") else None) == lineage

    def test_only_a_member_without_quorum_is_promoted(self, operator: Operator) -> None:
        with pytest.raises(RefusedError, match="it is parked, and"):
            operator.promote()
        run_fake_server(operator.state)
        with pytest.raises(RefusedError, match="it is primary, and"):
            operator.promote()

    @pytest.mark.parametrize(
        ("seqno", "error"),
        [
            (lambda: "-1", "does not tell its position"),
            (lambda: str(2**64 - 1), "does not tell its position"),
            (Mock(side_effect=SqlError(1045, "Access denied")), "does not answer root: ERROR 1045"),
        ],
    )
    def test_nothing_happens_without_its_position(
        self, operator: Operator, seqno: Callable[[], str], error: str
    ) -> None:
        server = FakeServer(operator)
        server.seqno = seqno
        with pytest.raises(RefusedError, match=error):
            operator.promote()
        assert (server.promoted_with, server.volume.has("lineage")) == (None, False)

    def test_nothing_happens_if_the_lineage_cannot_be_written(self, operator: Operator) -> None:
        server = FakeServer(operator)
        make_unwritable(operator.state)
        with pytest.raises(RefusedError, match="its volume cannot be written"):
            operator.promote()
        assert server.promoted_with is None

    def test_one_runs_at_a_time(self, operator: Operator) -> None:
        def promote_meanwhile() -> str:
            with pytest.raises(RefusedError, match="another promotion"):
                operator.promote()
            return "70"

        server = FakeServer(operator)
        server.seqno = promote_meanwhile
        operator.promote()
        assert server.promoted_with


class TestResync:
    """A member restarts to take a full copy."""

    @pytest.mark.parametrize(("donor", "is_ephemeral"), [("", False), ("galera-2", False), ("", True)])
    def test_the_request_is_recorded_and_ends_a_backoff(
        self, operator: Operator, donor: str, *, is_ephemeral: bool
    ) -> None:
        volume, operator.is_ephemeral = operator.state.volume, is_ephemeral
        volume.write(SST_FAILURES, "5 1")
        operator.resync(donor)
        assert (volume.has(RESYNC), operator.kept.wanted_donor(), volume.has(SST_FAILURES)) == (
            True,
            donor,
            False,
        )
        operator.stop.assert_called_once()

    @pytest.mark.parametrize(
        ("donor", "is_ephemeral", "error"),
        [
            ("a b", False, "donor's name"),
            ("galera-2\n", False, "donor's name"),
            ("galera-2", True, "leave out --donor"),
        ],
    )
    def test_a_refusal_changes_nothing(
        self, operator: Operator, donor: str, error: str, *, is_ephemeral: bool
    ) -> None:
        operator.is_ephemeral = is_ephemeral
        with pytest.raises(RefusedError, match=error):
            operator.resync(donor)
        assert (operator.state.volume.has(RESYNC), operator.stop.called) == (False, False)

    def test_a_member_that_cannot_record_it_keeps_running(self, operator: Operator) -> None:
        make_unwritable(operator.state)
        with pytest.raises(OSError, match="No space"):
            operator.resync()
        operator.stop.assert_not_called()

    @pytest.mark.parametrize(
        ("kib", "is_ephemeral", "is_resynced"),
        [(1000, False, True), (100, False, False), (1000, True, False)],
    )
    def test_a_member_that_differs_is_resynced_only_if_its_data_can_be_kept(
        self, operator: Operator, kib: int, *, is_ephemeral: bool, is_resynced: bool
    ) -> None:
        (operator.state.volume.data / "ibdata1").write_bytes(b"x" * 102400)
        set_free_space(operator.state, kib)
        operator.is_ephemeral = is_ephemeral
        operator.repair("galera-2")
        assert (operator.state.volume.has(RESYNC), operator.stop.called) == (is_resynced, is_resynced)

    def test_the_transfers_are_those_in_the_log(self, operator: Operator) -> None:
        line = "WSREP: 1.0 (galera-1): State transfer from 0.0 (galera-2) complete."
        operator.state.log.write_text(f"before\n{line}\nafter\n")
        assert operator.transfers() == {"lines": [line]}


class TestAcknowledge:
    """The operator has seen that a member was voted out."""

    @pytest.mark.parametrize(
        ("entry", "deletes_data", "remaining"),
        [
            ("data", False, ["kept"]),
            ("data", True, []),
            ("pending", True, ["pending"]),
            ("not-kept", False, []),
        ],
    )
    def test_only_the_named_incident_changes(
        self, operator: Operator, entry: str, remaining: list[str], *, deletes_data: bool
    ) -> None:
        volume = operator.state.volume
        for time in (100, 200):
            (volume.keep / f"voted-out/{time}/{entry}").mkdir(parents=True)
            volume.write(f"voted-out/{time}/event", f"{UUID_A}:{time}\t-\t-")
        *named, other = operator.acknowledge([100, 300], deletes_data=deletes_data)["incidents"]
        assert [(each["is_new"], each["data"]) for each in named] == [(False, data) for data in remaining]
        assert (other["time"], other["is_new"]) == (200, True)

    def test_incidents_are_named_only_by_numbers(self, operator: Operator) -> None:
        with pytest.raises(RefusedError, match="by their times"):
            operator.acknowledge([".."], deletes_data=True)
