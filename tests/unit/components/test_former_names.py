"""Programs written for earlier releases still run with the names that they use."""

import importlib
import inspect
from pathlib import Path
from typing import Any

import pulumi
import pytest

from components.ground import Ground, ServiceHost
from components.stack import Onlooker, PlanCallback, deploy
from components.swarm_service import Seats, SwarmServiceArgs
from providers import galera
from providers.patience import Patience
from providers.pki import ExpiryLooks
from providers.ssh import Login
from settings import Problem, Settings, lines, load, parse, release_series
from settings.checks import Check
from settings.checks import lines as former_checks
from settings.checks import release_series as checks
from tests.unit.components.fake_engine import run
from tests.unit.components.stacks import Stacks
from tests.unit.settings.config import spoil

REFUSAL = Problem(key="database.image", text="is refused")
REFUSING = (Check(reads=(), find=lambda _: iter([REFUSAL])),)
TOOK_GROUND = [
    "aerospike.component.declare_aerospike",
    "backup.of_stack.declare_backup",
    "consul.component.declare_consul",
    "etcd.declare_etcd",
    "etcd.export_etcd",
    "galera.database.declare_database",
    "galera.tls.demand_tls",
    "galera.tls.member_tls",
    "galera.tls.trusted_by_clients",
    "galera.tls.trusted_by_own_clients",
    "load_balancer.component.declare_load_balancer",
    "load_balancer.virtual_ip.declare_virtual_ip",
    "monitoring.engine.relay_engines",
    "monitoring.of_stack.declare_monitoring",
    "monitoring.trial.try_monitoring",
    "network_anchor.declare_network_anchor",
    "replication.declare_replication",
    "wordpress.component.declare_wordpress",
]


class ArgumentUsedError(Exception):
    pass


class FakeArgument:
    """Stops a function at its first use of an argument, which shows that the call itself was accepted."""

    def __getattr__(self, name: str) -> None:
        raise ArgumentUsedError


def test_deploy_accepts_onlooker_and_returns_a_ground(tmp_path: Path) -> None:
    settings = Stacks(tmp_path).settings()
    seen: list[Settings] = []
    returned: list[Ground] = []
    former: dict[str, Any] = {"onlooker": lambda given, *_: seen.append(given)}
    run(lambda: returned.append(deploy(settings, **former)))
    assert seen == [settings]
    assert isinstance(returned[0], Ground)
    assert isinstance(returned[0].hosts["db-1"], ServiceHost)
    assert Onlooker is PlanCallback


@pytest.mark.parametrize("name", TOOK_GROUND)
def test_functions_that_took_ground_still_accept_it(name: str) -> None:
    module, _, function = f"components.{name}".rpartition(".")
    declare = getattr(importlib.import_module(module), function)
    others = dict.fromkeys(inspect.signature(declare).parameters.keys() - {"infra"}, FakeArgument())
    with pytest.raises(ArgumentUsedError):
        run(lambda: declare(ground=FakeArgument(), **others))


def test_a_service_accepts_seats() -> None:
    nodes = Seats(label="app", managers=[])
    assert (
        SwarmServiceArgs(service_name="app", image="app", network_id="id", seats=nodes).labelled_nodes
        == nodes
    )
    assert galera.seat_label("app") == "galera-swarm.seat.app"
    assert galera.seated_name("galera", "db-1") == "galera-db-1"


def test_patience_accepts_saw() -> None:
    patience = Patience(60)
    assert [patience.saw("rows", count) for count in (1, 1, 2)] == [False, False, True]


def test_login_accepts_the_former_keyword() -> None:
    former: dict[str, Any] = {"told": {"address": "10.0.0.1"}}
    assert Login.from_output(**former).address == "10.0.0.1"


def test_parse_accepts_further(tmp_path: Path) -> None:
    former: dict[str, Any] = {"further": REFUSING}
    problems = parse(spoil({}), "dev", tmp_path, **former)
    assert isinstance(problems, list)
    assert REFUSAL in problems


def test_load_accepts_further(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(importlib.import_module("settings.load"), "_read_all", lambda: spoil({}))
    former: dict[str, Any] = {"further": REFUSING}
    with pytest.raises(pulumi.RunError, match="is refused"):
        run(lambda: load("dev", root=tmp_path, **former))


def test_both_names_of_a_keyword_together_are_refused(tmp_path: Path) -> None:
    both: dict[str, Any] = {"further": REFUSING, "extra_checks": ()}
    with pytest.raises(TypeError, match="both extra_checks and its former name further"):
        parse(spoil({}), "dev", tmp_path, **both)


def test_lines_has_the_names_of_release_series() -> None:
    for name in ("NOTICE", "PRODUCTS", "Product", "Release", "concerns", "is_later", "runs", "way"):
        assert getattr(lines, name) is getattr(release_series, name)
    assert lines.Line is release_series.Series
    assert (former_checks.CHECKS, former_checks.maintained) == (checks.CHECKS, checks.maintained)


def test_expiry_checks_have_their_former_names() -> None:
    former: dict[str, Any] = {"server": FakeArgument(), "member": "etcd-1", "doors": {}, "missing": None}
    assert not ExpiryLooks(patience=Patience(60), who="etcd-1", kind="member").only_renewal_lacks(**former)
