"""Peer discovery through etcd, and the claims that etcd grants only once."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor import network
from galera_swarm.services.supervisor.discovery import by_etcd
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.wiring.parts import Parts
from tests.unit.services.supervisor.discovery.fake_etcd import FakeEtcd
from tests.unit.services.supervisor.exchange.fake_network import fake_network
from tests.unit.services.supervisor.lifecycle.members import (
    UUID_A,
    UUID_B,
    FakeSession,
    park,
    parts_in,
    run_fake_server,
)

ROOT, OWN = "/galera/test", "127.0.0.1"
NO_DATA = Data(kind="none")
CLAIMS = {
    "initial": lambda discovery: discovery.claim_initial_bootstrap("permit-1", NO_DATA),
    "later": lambda discovery: discovery.claim_bootstrap(UUID_A),
}


@pytest.fixture(autouse=True)
def _without_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(by_etcd, "repeat", lambda *_: None)
    monkeypatch.setattr(network, "own_address", lambda _: OWN)


def parked(root: Path, etcd: FakeEtcd, **settings: str) -> Parts:
    parts = park(parts_in(root, "galera-db-1", etcd=(etcd.endpoint,), **settings))
    variables = [("wsrep_local_state_comment", "Synced"), ("wsrep_last_committed", "77")]
    parts.status = replace(parts.status, connect=lambda *_: FakeSession(lambda _: variables))
    return parts


@pytest.fixture
def member(tmp_path: Path, etcd: FakeEtcd) -> Parts:
    """Return one that has registered."""
    parts = parked(tmp_path, etcd)
    parts.discovery.start()
    return parts


def entry(etcd: FakeEtcd) -> dict[str, object]:
    return dict(json.loads(etcd.keys[f"{ROOT}/nodes/galera-db-1"][0]))


def outcome(veto: Verdict | None) -> str:
    return veto.reason if veto else "granted"


class TestRegister:
    """What a member registers about itself."""

    def test_a_parked_member_registers_its_address_and_position(self, member: Parts, etcd: FakeEtcd) -> None:
        """Members of 0.7.0 rely on this exact form."""
        assert etcd.keys[f"{ROOT}/nodes/galera-db-1"][0] == (
            f'{{"member":"galera-db-1","address":"{OWN}","state":"parked","uuid":"{UUID_A}",'
            '"seqno":"50","sst_bytes":0}'
        )

    def test_the_entry_expires_with_its_lease(self, member: Parts, etcd: FakeEtcd) -> None:
        lease = etcd.keys[f"{ROOT}/nodes/galera-db-1"][1]
        etcd.expire(lease)
        assert etcd.keys == {}
        member.discovery.register()
        assert etcd.keys[f"{ROOT}/nodes/galera-db-1"][1] not in ("", lease)

    def test_an_unchanged_entry_is_not_written_again(self, member: Parts, etcd: FakeEtcd) -> None:
        member.discovery.register()
        assert etcd.asked.count("/v3/kv/txn") == 1
        assert len(etcd.leases) == 1

    def test_a_deleted_entry_comes_back(self, member: Parts, etcd: FakeEtcd) -> None:
        etcd.keys.clear()
        member.discovery.register()
        assert entry(etcd)["state"] == "parked"

    def test_stopping_removes_the_entry_for_good(self, member: Parts, etcd: FakeEtcd) -> None:
        member.discovery.end()
        member.discovery.register()
        assert etcd.keys == {}

    @pytest.mark.parametrize(
        ("flavor", "received"), [("mariadb", ".sst"), ("percona-xtradb-cluster", "sst-xb-tmpdir")]
    )
    def test_bytes_of_a_transfer(self, tmp_path: Path, etcd: FakeEtcd, flavor: str, received: str) -> None:
        member = parked(tmp_path, etcd, flavor=flavor)
        (member.paths.data / received).mkdir()
        (member.paths.data / received / "ibdata1").write_bytes(b"x" * 70000)
        member.state.activity = "joining"
        member.discovery.start()
        assert int(str(entry(etcd)["sst_bytes"])) >= 70000

    def test_a_running_member_registers_its_servers_state(self, member: Parts, etcd: FakeEtcd) -> None:
        run_fake_server(member.state)
        member.discovery.register()
        assert entry(etcd).items() >= {"state": "Synced", "uuid": UUID_A, "seqno": "77"}.items()
        assert etcd.keys[f"{ROOT}/uuid"] == (UUID_A, "")


class TestPeers:
    """Which addresses are queried."""

    def queried(self, member: Parts, etcd: FakeEtcd, *entries: str) -> list[str]:
        etcd.keys |= {f"{ROOT}/nodes/x{number}": (text, "") for number, text in enumerate(entries)}
        member.discovery.register()
        with fake_network(member.paths.run) as fake:
            member.peers.ask_all()
        return fake.dialled

    def test_registered_and_resolved_without_its_own(self, member: Parts, etcd: FakeEtcd) -> None:
        member.discovery.resolver.listed = ["127.0.1.3", OWN]
        peer = '{"member":"galera-db-2","address":"127.0.1.2","state":"parked"}'
        assert self.queried(member, etcd, peer) == ["127.0.1.2", "127.0.1.3"]

    def test_malformed_entries_are_ignored(self, member: Parts, etcd: FakeEtcd) -> None:
        entries = (
            '{"member":"x","address":"$(id)","state":"parked"}',
            '{"member":"x","address":"127.0.1.9;id","state":"parked"}',
            *("127.0.1.9", "", "[]", '{"member":"x"}'),
        )
        assert self.queried(member, etcd, *entries) == []

    def test_without_etcd_only_dns_is_used(
        self, member: Parts, etcd: FakeEtcd, capfd: pytest.CaptureFixture[str]
    ) -> None:
        member.discovery.resolver.listed = ["127.0.1.3"]
        assert "127.0.1.2" in self.queried(member, etcd, '{"member":"x","address":"127.0.1.2"}')
        etcd.status = 503
        assert self.queried(member, etcd) == self.queried(member, etcd) == ["127.0.1.3"]
        assert capfd.readouterr().out.count("until it does, this member can join but not bootstrap") == 1


class TestOnce:
    """Initial and later bootstraps, by compare-and-swap."""

    def test_the_initial_bootstrap_is_recorded(self, member: Parts, etcd: FakeEtcd) -> None:
        assert member.discovery.claim_initial_bootstrap("permit-1", NO_DATA) is None
        assert etcd.keys[f"{ROOT}/initialized"] == ("permit-1", "")
        assert etcd.keys[f"{ROOT}/bootstrap"][0].startswith("galera-db-1 ")
        assert etcd.keys[f"{ROOT}/bootstrap"][1] in etcd.leases

    def test_another_permit_creates_no_second_cluster(self, member: Parts, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/initialized"] = ("permit-1", "")
        veto = member.discovery.claim_initial_bootstrap("permit-2", NO_DATA)
        assert "with the permit permit-1" in outcome(veto)
        assert f"{ROOT}/bootstrap" not in etcd.keys

    def test_the_same_permit_may_resume_until_there_is_a_uuid(self, member: Parts, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/initialized"] = ("permit-1", "")
        assert member.discovery.claim_initial_bootstrap("permit-1", NO_DATA) is None

    @pytest.mark.parametrize(
        ("data", "expected"),
        [
            (NO_DATA, UUID_A),
            (Data(kind="position", uuid=UUID_B), UUID_A),
            (Data(kind="position", uuid=UUID_A), "granted"),
        ],
    )
    def test_a_cluster_with_a_uuid_is_not_created_again(
        self, member: Parts, etcd: FakeEtcd, data: Data, expected: str
    ) -> None:
        etcd.keys = {f"{ROOT}/initialized": ("permit-1", ""), f"{ROOT}/uuid": (UUID_A, "")}
        assert expected in outcome(member.discovery.claim_initial_bootstrap("permit-1", data))

    @pytest.mark.parametrize("claim", CLAIMS)
    def test_only_one_bootstraps_at_a_time(self, member: Parts, etcd: FakeEtcd, claim: str) -> None:
        etcd.keys[f"{ROOT}/bootstrap"] = ("galera-db-2 epoch id", "5")
        etcd.leases.add("5")
        assert "another member is bootstrapping" in outcome(CLAIMS[claim](member.discovery))
        etcd.expire("5")
        assert CLAIMS[claim](member.discovery) is None

    @pytest.mark.parametrize("claim", ["claim_bootstrap", "claim_join"])
    @pytest.mark.parametrize(
        ("recorded", "expected"),
        [("", "granted"), (UUID_A, "granted"), (UUID_B, f"but this cluster was created with {UUID_B}")],
    )
    def test_only_the_recorded_uuid_is_bootstrapped_or_joined(
        self, member: Parts, etcd: FakeEtcd, claim: str, recorded: str, expected: str
    ) -> None:
        if recorded:
            etcd.keys[f"{ROOT}/uuid"] = (recorded, "")
        assert expected in outcome(getattr(member.discovery, claim)(UUID_A))

    @pytest.mark.parametrize("claim", CLAIMS)
    @pytest.mark.parametrize("mute", ["/v3/kv/range", "/v3/kv/txn", "/v3/lease/grant"])
    def test_without_etcd_no_member_bootstraps(
        self, tmp_path: Path, etcd: FakeEtcd, claim: str, mute: str
    ) -> None:
        etcd.mute.add(mute)
        discovery = parked(tmp_path, etcd).discovery
        discovery.start()
        assert "etcd does not answer" in outcome(CLAIMS[claim](discovery))
        assert f"{ROOT}/initialized" not in etcd.keys

    def test_without_etcd_a_primary_is_joined(self, member: Parts, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/uuid"] = (UUID_B, "")
        etcd.mute.add("/v3/kv/range")
        assert member.discovery.claim_join(UUID_A) is None

    @pytest.mark.parametrize("succeeds", [True, False])
    def test_a_claim_ends_with_the_bootstrap(self, member: Parts, etcd: FakeEtcd, *, succeeds: bool) -> None:
        member.state.activity = "bootstrapping"
        member.discovery.claim_bootstrap(UUID_A)
        member.discovery.register()
        assert f"{ROOT}/bootstrap" in etcd.keys
        if succeeds:
            run_fake_server(member.state)
        else:
            member.state.activity = "parked"
        member.discovery.register()
        assert f"{ROOT}/bootstrap" not in etcd.keys
        assert etcd.keys.get(f"{ROOT}/uuid") == ((UUID_A, "") if succeeds else None)

    @pytest.mark.parametrize("claim", CLAIMS)
    def test_a_claim_that_was_not_released_yet_is_replaced(
        self, member: Parts, etcd: FakeEtcd, claim: str
    ) -> None:
        """As after a lost reply, or new init scripts. Its lease is renewed, so it would never expire."""
        assert CLAIMS[claim](member.discovery) is None
        assert CLAIMS[claim](member.discovery) is None
        member.discovery.register()
        assert f"{ROOT}/bootstrap" not in etcd.keys

    def test_a_refused_claim_does_not_remove_that_of_another(self, member: Parts, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/bootstrap"] = theirs = ("galera-db-2 epoch id", "5")
        for _ in range(2):
            assert "another member is bootstrapping" in outcome(member.discovery.claim_bootstrap(UUID_A))
        assert etcd.keys[f"{ROOT}/bootstrap"] == theirs

    def test_the_recorded_uuid_is_never_overwritten(self, member: Parts, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/uuid"] = (UUID_B, "")
        run_fake_server(member.state)
        member.discovery.register()
        assert etcd.keys[f"{ROOT}/uuid"][0] == UUID_B
