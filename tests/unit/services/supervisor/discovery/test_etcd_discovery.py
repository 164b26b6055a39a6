"""Peer discovery through etcd, and the claims that etcd grants only once."""

import json
import stat
from collections.abc import Iterator

import pytest

from galera_swarm.services.supervisor.addresses import Addresses
from galera_swarm.services.supervisor.run_files import RunFiles
from tests.unit.services.galera.fake_etcd import SOCAT, FakeEtcd, serving
from tests.unit.services.galera.shell import FakePeers, Shell
from tests.unit.services.galera.tables import UUID_A, UUID_B

ROOT = "/galera/test"
SOURCE = '. "$program_dir/etcd/discovery.sh"\nannounced_address=10.0.0.1\n'
CLAIM = "refused=granted; data={data} uuid={uuid}; {claim} || :; printf '%s' \"$refused\""


@pytest.fixture
def etcd() -> Iterator[FakeEtcd]:
    with serving(FakeEtcd()) as etcd:
        yield etcd


@pytest.fixture
def member(peers: FakePeers, etcd: FakeEtcd) -> Shell:
    peers.program("socat", SOCAT)
    peers.program("mariadb", "exit 1")
    shell = peers.member("galera-db-1", "10.0.0.1")
    shell.rest(seqno=50, uuid=UUID_A)
    return shell


def do(member: Shell, etcd: FakeEtcd, script: str, **more: str) -> str:
    return member.run(SOURCE + script, **{"GALERA_ETCD": etcd.endpoint, **more})


def claim(member: Shell, etcd: FakeEtcd, what: str, data: str = "none", uuid: str = "-") -> str:
    """Makes a claim as a registered member with a live lease."""
    etcd.leases.add("77")
    (member.run_dir / "lease").write_text("77\n")
    return do(member, etcd, CLAIM.format(claim=what, data=data, uuid=uuid))


def entry(etcd: FakeEtcd, name: str = "galera-db-1") -> dict[str, object]:
    return dict(json.loads(etcd.keys[f"{ROOT}/nodes/{name}"][0]))


class TestRegister:
    """What a member registers about itself."""

    def test_a_parked_member_registers_its_address_and_position(self, member: Shell, etcd: FakeEtcd) -> None:
        do(member, etcd, "register_member")
        assert entry(etcd) == {
            "member": "galera-db-1",
            "address": "10.0.0.1",
            "state": "parked",
            "uuid": UUID_A,
            "seqno": "50",
            "sst_bytes": 0,
        }

    def test_the_supervisor_finds_it_although_it_is_not_root(self, member: Shell, etcd: FakeEtcd) -> None:
        do(member, etcd, "register_member; register_member")
        assert (member.run_dir / "registered").stat().st_mode & stat.S_IROTH
        assert Addresses(RunFiles("m", member.run_dir, member.data), "127.0.0.1").listed(20) == {
            "10.0.0.1",
            "127.0.0.1",
        }

    def test_the_entry_expires_with_its_lease(self, member: Shell, etcd: FakeEtcd) -> None:
        do(member, etcd, "register_member")
        lease = etcd.keys[f"{ROOT}/nodes/galera-db-1"][1]
        etcd.expire(lease)
        assert etcd.keys == {}
        do(member, etcd, "register_member")
        assert etcd.keys[f"{ROOT}/nodes/galera-db-1"][1] not in ("", lease)

    def test_an_unchanged_entry_is_not_written_again(self, member: Shell, etcd: FakeEtcd) -> None:
        do(member, etcd, "register_member; register_member")
        assert etcd.asked.count("/v3/kv/txn") == 1
        assert len(etcd.leases) == 1

    def test_a_deleted_entry_comes_back(self, member: Shell, etcd: FakeEtcd) -> None:
        do(member, etcd, "register_member")
        etcd.keys.clear()
        do(member, etcd, "register_member")
        assert entry(etcd)["state"] == "parked"

    def test_stopping_removes_the_entry(self, member: Shell, etcd: FakeEtcd) -> None:
        do(member, etcd, "register_member; end_discovery")
        assert etcd.keys == {}

    @pytest.mark.parametrize(
        ("flavor", "received"), [("flavor", ".sst"), ("percona/flavor", "sst-xb-tmpdir")]
    )
    def test_bytes_of_a_transfer(self, member: Shell, etcd: FakeEtcd, flavor: str, received: str) -> None:
        member.flavor = flavor
        (member.data / received).mkdir()
        (member.data / received / "ibdata1").write_bytes(b"x" * 70000)
        do(member, etcd, "set_phase joining; register_member")
        assert int(str(entry(etcd)["sst_bytes"])) >= 70000

    def test_a_running_member_registers_its_servers_state(
        self, peers: FakePeers, member: Shell, etcd: FakeEtcd
    ) -> None:
        peers.program("mariadb", r"printf 'wsrep_local_state_comment\tSynced\nwsrep_last_committed\t77\n'")
        do(member, etcd, f'set_phase joining; note "$run_dir/status" "synced yes {UUID_A}"; register_member')
        seen = entry(etcd)
        assert (seen["state"], seen["uuid"], seen["seqno"]) == ("Synced", UUID_A, "77")
        assert etcd.keys[f"{ROOT}/uuid"] == (UUID_A, "")


class TestPeers:
    """Which addresses are queried."""

    def test_registered_and_resolved_without_its_own(
        self, peers: FakePeers, member: Shell, etcd: FakeEtcd
    ) -> None:
        peers.program("getent", "printf '10.0.0.3 STREAM\n10.0.0.1 STREAM\n'")
        for number in (1, 2):
            text = json.dumps(
                {"member": f"galera-db-{number}", "address": f"10.0.0.{number}", "state": "parked"},
                separators=(",", ":"),
            )
            etcd.keys[f"{ROOT}/nodes/galera-db-{number}"] = (text, "")
        assert do(member, etcd, "register_member; register_member; peer_addresses").split() == [
            "10.0.0.2",
            "10.0.0.3",
        ]

    def test_malformed_entries_are_ignored(self, peers: FakePeers, member: Shell, etcd: FakeEtcd) -> None:
        peers.program("getent", "exit 2")
        for number, text in enumerate(
            (
                '{"member":"x","address":"$(id)","state":"parked"}',
                '{"member":"x","address":"10.0.0.9;id","state":"parked"}',
                "10.0.0.9",
                "",
                '{"address":"10.0.0.9","member":"x"}',
            )
        ):
            etcd.keys[f"{ROOT}/nodes/x{number}"] = (text, "")
        assert do(member, etcd, "register_member; peer_addresses") == ""

    def test_without_etcd_dns_is_still_used(self, peers: FakePeers, member: Shell, etcd: FakeEtcd) -> None:
        peers.program("getent", "printf '10.0.0.3 STREAM\n'")
        do(member, etcd, "register_member")
        etcd.status = 503
        output = do(member, etcd, "register_member; peer_addresses")
        assert "until it does, this member can join but not bootstrap" in output
        assert output.splitlines()[-1] == "10.0.0.3"


class TestOnce:
    """Initial and later bootstraps, by compare-and-swap."""

    def test_the_initial_bootstrap_is_recorded(self, member: Shell, etcd: FakeEtcd) -> None:
        assert claim(member, etcd, "claim_initial_bootstrap permit-1") == "granted"
        assert etcd.keys[f"{ROOT}/initialized"] == ("permit-1", "")
        assert etcd.keys[f"{ROOT}/bootstrap"][0].startswith("galera-db-1 ")
        assert etcd.keys[f"{ROOT}/bootstrap"][1] in etcd.leases

    def test_another_permit_creates_no_second_cluster(self, member: Shell, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/initialized"] = ("permit-1", "")
        assert "with the permit permit-1" in claim(member, etcd, "claim_initial_bootstrap permit-2")
        assert f"{ROOT}/bootstrap" not in etcd.keys

    def test_the_same_permit_may_resume_until_there_is_a_uuid(self, member: Shell, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/initialized"] = ("permit-1", "")
        assert claim(member, etcd, "claim_initial_bootstrap permit-1") == "granted"

    @pytest.mark.parametrize(
        ("data", "uuid", "granted"),
        [("none", "-", False), ("position", UUID_B, False), ("position", UUID_A, True)],
    )
    def test_a_cluster_with_a_uuid_is_not_created_again(
        self, member: Shell, etcd: FakeEtcd, data: str, uuid: str, granted: bool
    ) -> None:
        etcd.keys = {f"{ROOT}/initialized": ("permit-1", ""), f"{ROOT}/uuid": (UUID_A, "")}
        output = claim(member, etcd, "claim_initial_bootstrap permit-1", data=data, uuid=uuid)
        assert (output == "granted") == granted
        assert granted or UUID_A in output

    def test_only_one_bootstraps_at_a_time(self, member: Shell, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/bootstrap"] = ("galera-db-2 epoch id", "5")
        etcd.leases.add("5")
        assert "another member is bootstrapping" in claim(member, etcd, f"claim_bootstrap {UUID_A}")
        assert "another member is bootstrapping" in claim(member, etcd, "claim_initial_bootstrap permit-1")
        etcd.expire("5")
        assert claim(member, etcd, f"claim_bootstrap {UUID_A}") == "granted"

    @pytest.mark.parametrize(("recorded_uuid", "granted"), [("", True), (UUID_A, True), (UUID_B, False)])
    def test_only_the_recorded_uuid_may_bootstrap(
        self, member: Shell, etcd: FakeEtcd, recorded_uuid: str, granted: bool
    ) -> None:
        if recorded_uuid:
            etcd.keys[f"{ROOT}/uuid"] = (recorded_uuid, "")
        output = claim(member, etcd, f"claim_bootstrap {UUID_A}")
        assert (output == "granted") == granted
        assert granted or "but this cluster was created with" in output

    @pytest.mark.parametrize("what", [f"claim_bootstrap {UUID_A}", "claim_initial_bootstrap permit-1"])
    @pytest.mark.parametrize("mute", ["/v3/kv/range", "/v3/kv/txn", "/v3/lease/grant"])
    def test_without_etcd_no_member_bootstraps(
        self, member: Shell, etcd: FakeEtcd, what: str, mute: str
    ) -> None:
        etcd.mute.add(mute)
        output = do(member, etcd, "register_member; " + CLAIM.format(claim=what, data="none", uuid="-"))
        assert "granted" not in output
        assert f"{ROOT}/initialized" not in etcd.keys

    def test_without_etcd_a_primary_is_joined(self, member: Shell, etcd: FakeEtcd) -> None:
        etcd.mute.add("/v3/kv/range")
        assert claim(member, etcd, f"claim_join {UUID_A}").endswith("granted")

    @pytest.mark.parametrize(("recorded_uuid", "granted"), [("", True), (UUID_A, True), (UUID_B, False)])
    def test_only_a_cluster_with_the_recorded_uuid_is_joined(
        self, member: Shell, etcd: FakeEtcd, recorded_uuid: str, granted: bool
    ) -> None:
        if recorded_uuid:
            etcd.keys[f"{ROOT}/uuid"] = (recorded_uuid, "")
        assert (claim(member, etcd, f"claim_join {UUID_A}") == "granted") == granted

    def test_a_claim_ends_with_the_bootstrap(self, member: Shell, etcd: FakeEtcd) -> None:
        do(
            member,
            etcd,
            f"set_phase bootstrapping; register_member; claim_bootstrap {UUID_A}; register_member",
        )
        assert f"{ROOT}/bootstrap" in etcd.keys
        do(member, etcd, f'note "$run_dir/status" "synced yes {UUID_A}"; register_member')
        assert f"{ROOT}/bootstrap" not in etcd.keys
        assert etcd.keys[f"{ROOT}/uuid"][0] == UUID_A

    def test_a_failed_bootstrap_releases_its_claim(self, member: Shell, etcd: FakeEtcd) -> None:
        bootstrap = f"set_phase bootstrapping; register_member; claim_bootstrap {UUID_A}"
        do(member, etcd, f"{bootstrap}; set_phase parked; register_member")
        assert f"{ROOT}/bootstrap" not in etcd.keys

    def test_the_recorded_uuid_is_never_overwritten(self, member: Shell, etcd: FakeEtcd) -> None:
        etcd.keys[f"{ROOT}/uuid"] = (UUID_B, "")
        do(member, etcd, f'set_phase joining; note "$run_dir/status" "synced yes {UUID_A}"; register_member')
        assert etcd.keys[f"{ROOT}/uuid"][0] == UUID_B
