"""The warnings about changed variables and broken definers."""

from galera_swarm.cli.client.accounts import Inventory
from galera_swarm.cli.client.variables import Changed
from galera_swarm.cli.status.applications import application_warnings
from galera_swarm.cli.status.live import MemberNow, StackNow
from galera_swarm.services.checks.checks_agent.report import BrokenDefiner, Report, parse_report


def warnings(*members: MemberNow, checked: Report | None = None) -> list[str]:
    now = StackNow(answering=frozenset(), nodes=(), services=(), members=members, checked=checked)
    return list(application_warnings(now))


def test_each_value_is_named_once_with_its_members() -> None:
    changes = [(Changed("wait_timeout", value, "wait_timeout"),) for value in ("60", "90", "60")]
    members = [
        MemberNow(member=f"galera-{n}", server="db", inventory=Inventory(changed_variables=changed))
        for n, changed in enumerate(changes, start=1)
    ]
    first, second = warnings(*members, MemberNow(member="galera-4", server="db"))
    assert "to 60 on galera-1, galera-3." in first
    assert "to 90 on galera-2." in second


def test_a_view_is_not_called_a_trigger() -> None:
    broken = [BrokenDefiner(kind="view", name="v", definer="old@%", is_missing=True)]
    (views,) = warnings(checked=Report(broken_definers=broken))
    assert "These views fail, because their definer old@% does not exist: v\n" in views


def test_objects_are_grouped_by_definer_and_kind() -> None:
    broken = [
        BrokenDefiner(kind="trigger", name=f"t{n}", definer="app@%", is_missing=False) for n in range(6)
    ]
    broken.append(BrokenDefiner(kind="event", name="e", definer="old@%", is_missing=True))
    triggers, events = warnings(checked=parse_report(Report(broken_definers=broken).as_json()))
    assert "app@% lacks the privilege TRIGGER: t0, t1, t2, t3, t4, and others" in triggers
    assert "These events fail, because their definer old@% does not exist: e\n" in events
