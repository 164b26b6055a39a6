"""The readiness check of an etcd member: what it waits for, what it tolerates, and its errors."""

import pytest

from providers.etcd import EtcdError, EtcdMemberProvider
from tests.unit.providers.etcd.chain import Make, add, check_ready, props
from tests.unit.providers.galera.fake_server import FakeClock


class TestReadiness:
    def test_it_waits_for_every_member_and_says_who_is_missing(self, etcd: Make, clock: FakeClock) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        cluster.servers[2].is_running = False
        with pytest.raises(
            EtcdError, match=r"etcd-1: not every member is healthy.*10\.141\.0\.3:2379: context"
        ):
            check_ready(cluster.servers[0], 3)

    def test_clients_that_write_are_no_sign_of_progress(self, etcd: Make, clock: FakeClock) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        cluster.servers[2].is_running, cluster.growth = False, 8192
        with pytest.raises(EtcdError, match="there was no progress for 60 s"):
            check_ready(cluster.servers[0], 3)
        assert clock.now < 120

    @pytest.mark.parametrize(("alarms", "warns"), [([], False), (["NOSPACE"], True)])
    def test_a_full_database_warns_and_does_not_stop_a_rollout(
        self, etcd: Make, clock: FakeClock, capsys: pytest.CaptureFixture[str], alarms: list[str], warns: bool
    ) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        cluster.alarms = list(alarms)
        assert check_ready(cluster.servers[0], 3)["state"] == "Voter"
        assert clock.now < 5
        assert ("`galera-swarm etcd-defrag`" in capsys.readouterr().err) == warns

    def test_another_alarm_stops_a_rollout(
        self, etcd: Make, clock: FakeClock, capsys: pytest.CaptureFixture[str]
    ) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        cluster.alarms = ["NOSPACE", "CORRUPT"]
        with pytest.raises(EtcdError, match="CORRUPT"):
            check_ready(cluster.servers[0], 3)
        assert "`galera-swarm etcd-defrag`" not in capsys.readouterr().err

    @pytest.mark.parametrize("runs", [True, False])
    def test_a_leftover_learner_is_no_reason_to_wait(self, etcd: Make, clock: FakeClock, runs: bool) -> None:
        cluster = etcd(4)
        cluster.grow(3)
        add(cluster.servers[3], 4)
        cluster.servers[3].start()
        cluster.servers[3].is_running = runs
        assert check_ready(cluster.servers[0], 3)["state"] == "Voter"
        assert clock.now < 5

    def test_it_ends_when_the_last_one_is_back(self, etcd: Make, clock: FakeClock) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        third = cluster.servers[2]
        third.is_running = False

        def come_back() -> None:
            if clock.now > 20 and not third.is_running:
                third.start()

        clock.on_sleep = come_back
        assert check_ready(cluster.servers[0], 3)["cluster_id"] == "c1"

    def test_a_member_that_does_not_start_is_quoted(self, etcd: Make, clock: FakeClock) -> None:
        cluster = etcd(3)
        cluster.grow(1)
        server = cluster.servers[1]
        add(server, 3)
        (server.root / "log").write_text(
            '{"level":"info","msg":"starting"}\n{"level":"fatal","msg":"discovery failed","error":"why"}\n'
            '{"level":"info","msg":"bye"}\n'
        )
        with pytest.raises(EtcdError, match=r"etcd-2: it does not answer.*discovery failed why"):
            check_ready(server, 3)

    def test_a_member_that_received_a_snapshot_gets_the_log_entry_that_it_needs(
        self, etcd: Make, clock: FakeClock
    ) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        cluster.needs_an_entry = cluster.servers[2]
        assert check_ready(cluster.servers[2], 3)["state"] == "Voter"
        assert clock.now < 20

    def test_a_refresh_records_the_state(self, etcd: Make, clock: FakeClock) -> None:
        cluster = etcd(3)
        cluster.grow(3)
        known = {**props(cluster.servers[0], 3), "state": "Voter"}
        states = []
        for down in ((), (1, 2), (0,)):
            for number, server in enumerate(cluster.servers):
                server.is_running = number not in down
            answer = EtcdMemberProvider().read("etcd-1", known)
            states.append((answer.outs or {})["state"])
            assert "state" not in (answer.inputs or {})
        assert states == ["Voter", "Leaderless", "Unreachable"]
