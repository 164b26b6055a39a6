"""Members leave gracefully, and one that never joined leaves no entry in the member list."""

from typing import Any

import pytest

from providers.etcd import AddedMemberProvider, EtcdError, EtcdMemberProvider
from tests.unit.providers.etcd.chain import Make, add, adding, check_ready, props, up
from tests.unit.providers.etcd.fake_etcd import FakeEtcd
from tests.unit.providers.galera.fake_server import FakeClock


class TestLeaving:
    def test_from_five_members_to_none(self, etcd: Make, clock: FakeClock) -> None:
        cluster = etcd(5)
        cluster.grow(5)
        for server in reversed(cluster.servers):
            EtcdMemberProvider().delete(server.member, props(server, 5))
            server.is_running = False
            AddedMemberProvider().delete("id", adding(server, 5))
            assert len(cluster.entries) == max(1, int(server.member[-1]) - 1)
            assert cluster.has_majority or server is cluster.servers[0]

    def test_no_reachable_member_is_no_error(
        self, etcd: Make, clock: FakeClock, capsys: pytest.CaptureFixture[str]
    ) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        for server in cluster.servers:
            server.is_up = False
        EtcdMemberProvider().delete("etcd-3", props(cluster.servers[2], 3))
        assert "stays in their list" in capsys.readouterr().err
        EtcdMemberProvider().delete("etcd-1", props(cluster.servers[0], 3))
        assert capsys.readouterr().err == ""

    @pytest.mark.parametrize("provider", [EtcdMemberProvider, AddedMemberProvider])
    def test_destroying_the_cluster_waits_for_no_member(
        self, etcd: Make, clock: FakeClock, provider: type[EtcdMemberProvider | AddedMemberProvider]
    ) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        for server in cluster.servers:
            server.is_running = False
        for server in reversed(cluster.servers):
            provider().delete("id", adding(server, 3))
        assert clock.now == 0

    @pytest.mark.parametrize("is_learner", [True, False])
    @pytest.mark.parametrize("has_started", [True, False])
    def test_a_reverted_scale_up_leaves_no_entry(
        self, etcd: Make, clock: FakeClock, has_started: bool, is_learner: bool
    ) -> None:
        cluster = etcd(5)
        cluster.grow(3)
        fourth = cluster.servers[3]
        add(fourth, 5)
        if has_started:
            fourth.start()
            cluster.entries[-1].is_learner = is_learner
        fourth.is_running = False
        for _ in range(2):
            AddedMemberProvider().delete("id", adding(fourth, 5))
            assert [entry.name for entry in cluster.entries] == ["etcd-1", "etcd-2", "etcd-3"]


class TestWithoutALeader:
    @pytest.mark.parametrize("away", [(), (0,)], ids=["all there", "with its server"])
    def test_a_shrink_waits_for_the_next_leader(
        self, etcd: Make, clock: FakeClock, away: tuple[int, ...]
    ) -> None:
        cluster = etcd(5)
        cluster.grow(5)
        for number in away:
            cluster.servers[number].is_up = False
        cluster.leaderless = 9
        EtcdMemberProvider().delete("etcd-5", props(cluster.servers[4], 5))
        assert [entry.name for entry in cluster.entries] == ["etcd-1", "etcd-2", "etcd-3", "etcd-4"]
        assert 0 < clock.now < 20

    def test_a_removal_whose_answer_was_lost_is_no_error(self, etcd: Make, clock: FakeClock) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        cluster.unheard = 1
        EtcdMemberProvider().delete("etcd-3", props(cluster.servers[2], 3))
        assert [entry.name for entry in cluster.entries] == ["etcd-1", "etcd-2"]

    def test_a_member_that_stays_listed_is_named_with_the_remedy(
        self,
        etcd: Make,
        clock: FakeClock,
        monkeypatch: pytest.MonkeyPatch,
        capsys: pytest.CaptureFixture[str],
    ) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        cluster.leaderless = 100_000
        leaver = props(cluster.servers[2], 3)
        with pytest.raises(EtcdError, match=r"etcd-3 is still in the member list.*GALERA_SWARM_SILENT=gone"):
            EtcdMemberProvider().delete("etcd-3", leaver)
        waited = clock.now
        assert 60 < waited < 90
        monkeypatch.setenv("GALERA_SWARM_SILENT", "gone")
        EtcdMemberProvider().delete("etcd-3", leaver)
        assert clock.now == waited
        assert "stays in their list" in capsys.readouterr().err
        cluster.leaderless, cluster.unsettled = 0, 100_000
        EtcdMemberProvider().delete("etcd-3", leaver)
        assert "warning: etcd-3 is still in the member list" in capsys.readouterr().err

    @pytest.mark.parametrize("lost", [(0, 1, 2), (0, 1, 2, 3)])
    def test_a_majority_that_is_lost_is_not_waited_for(
        self, etcd: Make, clock: FakeClock, lost: tuple[int, ...]
    ) -> None:
        cluster = etcd(5)
        cluster.grow(5)
        for number in lost:
            cluster.servers[number].is_running = False
        EtcdMemberProvider().delete("etcd-5", props(cluster.servers[4], 5))
        assert clock.now == 0


class TestRevertedShrink:
    @pytest.mark.parametrize(
        ("down", "is_kept"), [((), False), ((0,), False), ((0, 1, 3), True), ((0, 1, 2, 3), True)]
    )
    def test_a_refresh_believes_only_a_majority(
        self, etcd: Make, clock: FakeClock, down: tuple[int, ...], is_kept: bool
    ) -> None:
        cluster, added = _shrunk(etcd)
        for number in down:
            cluster.servers[number].is_up = False
        assert AddedMemberProvider().read("id", added[2]).id == "id"
        assert AddedMemberProvider().read("id", added[4]).id == ("id" if is_kept else "")

    def test_the_check_names_the_remedy_at_once_and_a_refresh_applies_it(
        self, etcd: Make, clock: FakeClock
    ) -> None:
        cluster, added = _shrunk(etcd)
        fifth = cluster.servers[4]
        with pytest.raises(EtcdError, match=r"etcd-5: the cluster has removed it.*`galera-swarm refresh`"):
            check_ready(fifth, 5)
        assert clock.now < 20
        assert AddedMemberProvider().read("id", added[4]).id == ""
        up(cluster, 5, start=4)
        assert [entry.name for entry in cluster.entries] == [server.member for server in cluster.servers]
        assert (fifth.volume / "data.removed" / "member").is_dir()


def _shrunk(etcd: Make) -> tuple[FakeEtcd, list[dict[str, Any]]]:
    """Return five members and their `AddedMember` inputs; the run was killed after removing the fifth."""
    cluster = etcd(5)
    cluster.grow(5)
    added = [adding(server, 5) for server in cluster.servers]
    EtcdMemberProvider().delete("etcd-5", props(cluster.servers[4], 5))
    return cluster, added
