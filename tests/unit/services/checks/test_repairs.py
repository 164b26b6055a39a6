"""Who is right when members differ, and in which order they are repaired."""

import pytest

from galera_swarm.services.agent_common.orders import ORDERS_ROW, Orders, parse_orders
from galera_swarm.services.checks.checks_agent import repairer
from galera_swarm.services.checks.checks_agent.checksums import Reading
from galera_swarm.services.checks.checks_agent.origin import Count, has_lost_rows, origin
from galera_swarm.services.checks.checks_agent.repairer import Repairer
from galera_swarm.services.checks.checks_agent.samples import Sample
from galera_swarm.services.checks.checks_agent.verdict import Observation
from tests.unit.services.checks.fakes import FakeMember

ROWS, VIEW = "rows of table `d`.`t`", "view `d`.`v`"
BEFORE = Count(term=1, writer="a", leads={"b": (0, 0), "c": (5, 7)})


@pytest.mark.parametrize(
    ("term", "leads", "answered"),
    [
        (1, {"b": (0, 0), "c": (7, 7)}, "a"),
        (1, {"b": (-3, -3)}, "a"),  # the writer refused statements before it replicated them
        (1, {"b": (-2, 4), "c": (5, 5)}, "a"),  # DDL ran during the count
        (1, {"b": (1, 1), "c": (5, 5)}, ""),  # an operator ran DDL on b alone
        (1, {"b": (0, 0), "restarted": (0, 0)}, ""),
        (3, {"b": (0, 0), "c": (5, 5)}, ""),  # another member was the writer in between
    ],
)
def test_the_writer_answered_if_it_stayed_and_no_member_ran_ddl_alone(term, leads, answered):
    assert origin(BEFORE, Count(term=term, writer="a", leads=leads)).writer == answered
    assert origin(None, Count(term=term, writer="a", leads=leads)).writer == ""


@pytest.mark.parametrize(
    ("lead", "name", "lacking", "right"),
    [
        (0, "table t", "", "a"),
        (-1, "table t", "", ""),  # a rolling schema upgrade that has begun on the writer
        (-1, VIEW, "bc", ""),
        (-1, VIEW, "a", "a"),
        (-1, "table t", "bc", "a"),
    ],
)
def test_a_definition_that_an_operator_may_be_spreading_is_left_alone(lead, name, lacking, right):
    found = origin(BEFORE, Count(term=1, writer="a", leads={"b": (lead, lead)}))
    assert found.of_definition(name, list(lacking)) == right


@pytest.mark.parametrize(
    ("sums", "counts", "is_lost"),
    [
        ("xyy", (2, 3, 3), True),
        ("xyy", (3, 3, 3), False),
        ("xyy", (3, 0, 0), False),
        ("xyz", (2, 3, 3), False),
    ],
)
def test_rows_that_only_the_writer_lacks_are_not_deleted_elsewhere(sums, counts, is_lost):
    readings = {
        n: Reading(checksum=sum_, rows=count) for n, sum_, count in zip("abc", sums, counts, strict=True)
    }
    assert has_lost_rows("a", Observation(readings=readings)) == is_lost


class FakeCluster:
    """Members a, b and c, of which a is the writer. copies: each as (table, source, target)."""

    def __init__(self, monkeypatch):
        self.session, self.copies, self.is_copyable = FakeMember([]), [], True
        self.ids, self.writer, self.now = {name: f"{name}1" for name in "abc"}, "a", 1000.0
        monkeypatch.setattr(repairer, "can_copy", lambda *_: self.is_copyable)
        monkeypatch.setattr(repairer, "copy_table", self._copy)
        monkeypatch.setattr("time.monotonic", lambda: self.now)
        monkeypatch.setattr("time.time", lambda: self.now)
        self.restart_agent()

    def _copy(self, table, writer, target, _kept):
        assert target(None) in self.orders.different, "it must have left the reader port"
        self.copies.append((table, writer(None), target(None)))

    def restart_agent(self, cluster="uuid"):
        self.agent = Repairer(self.session, cluster)

    @property
    def orders(self):
        return parse_orders(self.session.stored.get(ORDERS_ROW), "uuid")

    def turn(self, name="", *groups, origin=""):
        samples = {n: Sample(name=n, id=id_, is_writable=n == self.writer) for n, id_ in self.ids.items()}
        self.agent.watch(samples)
        if name:
            self.agent.observe(name, [list(group) for group in groups], origin)
        self.agent.work(samples, self.session, lambda member, _: member)
        return self.orders


@pytest.fixture
def cluster(monkeypatch):
    return FakeCluster(monkeypatch)


@pytest.mark.parametrize(
    ("name", "groups", "answered"),
    [
        (ROWS, ("a", "b", "c"), ""),
        (VIEW, ("ac", "b"), "a"),  # b has refused the statement
        (VIEW, ("a", "b"), "a"),  # either may have
        ("account `root`@`%`", ("bc", "a"), "a"),
    ],
)
def test_nothing_is_repaired_unless_the_right_member_is_known(cluster, name, groups, answered):
    assert cluster.turn(name, *groups, origin=answered) == Orders()
    assert not cluster.copies


def test_rows_are_copied_from_the_writer_even_against_the_majority(cluster):
    assert cluster.turn(ROWS, "bc", "a", origin="a").different == ["b", "c"]
    assert cluster.copies == [("`d`.`t`", "a", "b"), ("`d`.`t`", "a", "c")]
    assert (cluster.turn().different, cluster.agent.history, len(cluster.copies)) == (["b", "c"], [], 2)
    assert cluster.turn(ROWS, "abc") == Orders()
    assert [entry.member for entry in cluster.agent.history] == ["b", "c"]


def test_old_rows_are_dropped_after_a_week_by_any_agent(cluster):
    cluster.turn(ROWS, "ab", "c", origin="a")
    cluster.turn(ROWS, "abc")
    (entry,) = cluster.agent.history
    for days, dropped in ((6, []), (2, [entry.kept])):
        cluster.now += days * 86400
        cluster.restart_agent()
        cluster.turn()
        assert cluster.session.dropped == dropped


def test_one_member_at_a_time_takes_an_sst_and_spares_the_writer_when_it_can(cluster):
    first = cluster.turn(VIEW, "bc", "a", origin="a")
    assert (first.resync, first.donor) == ("b1", "a")
    del cluster.ids["b"]
    cluster.restart_agent()
    assert cluster.turn(VIEW, "a", "c") == first
    cluster.ids["b"] = "b2"
    assert cluster.turn(VIEW, "ab", "c") == Orders(cluster="uuid", different=["c"], resync="c1", donor="b")
    assert not cluster.session.stored.get("due")
    cluster.ids["c"] = "c2"
    assert cluster.turn(VIEW, "abc") == Orders()
    assert cluster.session.stored["due"]


def test_a_backup_that_began_before_the_repair_does_not_count(cluster):
    cluster.session.is_backing_up = True
    cluster.turn(ROWS, "ab", "c", origin="a")
    cluster.turn(ROWS, "abc")
    assert "due" not in cluster.session.stored
    cluster.session.is_backing_up = False
    cluster.restart_agent()
    cluster.turn()
    assert "due" in cluster.session.stored


def test_a_backup_gets_the_writers_values_even_if_no_member_is_repaired(cluster):
    cluster.turn(VIEW, "bc", "a", origin="a")
    assert "due" not in cluster.session.stored
    cluster.now += 121  # b declines its resync
    cluster.turn()
    assert "due" in cluster.session.stored


def test_attempts_are_limited_and_the_member_stays_out(cluster):
    orders = [cluster.turn(ROWS, "ab", "c", origin="a") for _ in range(4)]
    assert (len(cluster.copies), [order.resync for order in orders]) == (3, ["", "", "", "c1"])
    cluster.ids["c"] = "c2"
    assert cluster.turn(ROWS, "ab", "c") == Orders(cluster="uuid", different=["c"])
    assert cluster.agent.known == {ROWS: (["c"], "a is right, but the repair has failed")}


def test_a_declined_resync_is_reported_holds_up_no_copy_and_is_ordered_again(cluster):
    cluster.turn(VIEW, "bc", "a", origin="a")
    cluster.now += 121
    cluster.turn(ROWS, "a", "b", "c", origin="a")
    assert "b has not begun its resync" in cluster.agent.known[VIEW][1]
    assert len(cluster.copies) == 2
    cluster.ids["b"] = "b2"
    cluster.turn(ROWS, "abc")
    assert cluster.turn(VIEW, "bc", "a").resync == "b2"


def test_an_absent_member_stays_wrong_until_it_is_compared(cluster):
    cluster.turn(ROWS, "a", "b", "c", origin="a")
    del cluster.ids["c"]
    assert cluster.turn(ROWS, "ab").different == ["c"]


def test_no_member_is_repaired_from_a_wrong_writer_and_the_right_one_is_given_up(cluster):
    cluster.turn(ROWS, "a", "b", "c", origin="a")
    del cluster.ids["a"]
    cluster.writer, cluster.copies = "b", []
    assert cluster.turn(ROWS, "b", "c").different == ["b", "c"]
    assert cluster.turn("rows of table `d`.`later`", "b", "c", origin="b").different == ["b", "c"]
    cluster.now += 301
    assert (cluster.turn(), cluster.copies) == (Orders(), [])


def test_a_restored_cluster_inherits_no_orders(cluster):
    cluster.turn(VIEW, "bc", "a", origin="a")
    assert parse_orders(cluster.session.stored[ORDERS_ROW], "restored") == Orders()
    cluster.restart_agent("restored")
    assert not cluster.agent.findings
