"""The order of `patch`, what it refuses, and that a run killed at any step is finished by the next."""

from contextlib import nullcontext
from dataclasses import dataclass, field
from typing import Any, cast

import pytest

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.readiness import Readiness, fragile
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.patch import rolling
from galera_swarm.cli.operations.patch.rolling import Patching
from galera_swarm.cli.operations.patch.server import Updates
from galera_swarm.settings.last_copy import ephemeral_database

NAMES = ("db-1", "db-2", "db-3")


class KilledError(BaseException):
    pass


@dataclass
class FakeStack:
    """Fakes a stack and its swarm. A run is killed just after its step number `steps_left`."""

    pending: set[str] = field(default_factory=lambda: {*NAMES})
    kernel: set[str] = field(default_factory=set)
    outdated: set[str] = field(default_factory=set)
    wanted: dict[str, int] = field(default_factory=dict)
    boots: dict[str, int] = field(default_factory=lambda: dict.fromkeys(NAMES, 0))
    drained: set[str] = field(default_factory=set)
    order: list[str] = field(default_factory=list)
    sick: set[str] = field(default_factory=set)
    writer: str = "db-1"
    steps_left: int = -1
    docker: tuple[str, str] = ("26.1.5", "26.1.5")

    def stepped(self) -> None:
        self.steps_left -= 1
        if self.steps_left == 0:
            raise KilledError

    def interrupted(self) -> list[str]:
        return sorted(self.drained)

    def drain(self, name: str) -> None:
        self.drained.add(name)
        assert len(self.drained | self.sick) == 1
        self.order.append(name)
        self.stepped()

    def activate(self, name: str) -> None:
        self.drained.remove(name)
        self.stepped()

    def readiness(self, out: str | None) -> Readiness:
        away = [f"{name} is away" for name in (self.drained | self.sick) - {out}]
        return Readiness(obstacles=away, writer=self.writer, virtual_ip="db-2")

    def patch(self, **options: Any) -> None:
        servers = {name: FakeServer(name, self) for name in NAMES}
        given = {"fragile": dict.fromkeys(NAMES, ()), "silenced": lambda _: nullcontext(), **options}
        fakes: dict[str, Any] = {"servers": servers, "swarm": self}
        Patching(chosen=NAMES, readiness=self.readiness, **fakes, **{"volatile": (), **given}).run()


@dataclass
class FakeServer:
    name: str
    stack: FakeStack

    def updates(self, *steps: str) -> Updates:
        stack, own = self.stack, {self.name}
        if "install_updates" in steps:
            assert self.name in stack.drained
            stack.outdated |= own & stack.kernel & stack.pending
            stack.pending -= own
            stack.stepped()
        return Updates(
            packages=("bash",) * bool(own & stack.pending),
            reboot="kernel" * bool(own & stack.outdated),
            docker=stack.docker,
        )

    def want_reboot(self) -> None:
        self.stack.wanted.setdefault(self.name, self.stack.boots[self.name])

    def is_reboot_pending(self) -> bool:
        return self.stack.wanted.get(self.name) == self.stack.boots[self.name]

    def forget_reboot(self) -> None:
        self.stack.wanted.pop(self.name, None)

    def reboot(self) -> None:
        assert self.name in self.stack.drained
        self.stack.boots[self.name] += 1
        self.stack.outdated.discard(self.name)
        self.stack.stepped()

    def await_empty(self) -> None:
        self.stack.stepped()

    def await_boot(self) -> None:
        pass


@pytest.fixture(autouse=True)
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rolling, "SETTLE_SECONDS", 0.0)


def test_the_writer_goes_last_and_the_virtual_ip_before_it() -> None:
    stack = FakeStack(kernel={"db-2"})
    stack.patch()
    assert stack.order == ["db-3", "db-2", "db-1"]
    assert stack.boots == {"db-1": 0, "db-2": 1, "db-3": 0}


def test_a_server_without_updates_stays_in_service() -> None:
    stack = FakeStack(pending={"db-2"})
    stack.patch()
    assert stack.order == ["db-2"]


@pytest.mark.parametrize("steps", range(1, 16))
@pytest.mark.parametrize("asked", [False, True], ids=["for a kernel", "--reboot"])
def test_after_a_kill_the_next_run_finishes_and_reboots_each_server_once(steps: int, asked: bool) -> None:
    stack = FakeStack(kernel=set() if asked else {*NAMES}, steps_left=steps)
    with pytest.raises(KilledError):
        stack.patch(reboot=asked)
    stack.patch(reboot=asked)
    assert (stack.pending, stack.drained, stack.wanted) == (set(), set(), {})
    assert stack.boots == dict.fromkeys(NAMES, 1)


@pytest.mark.parametrize("drained", [set(), {"db-3"}], ids=["a new run", "a continued run"])
def test_nothing_is_installed_while_another_server_is_away(drained: set[str]) -> None:
    stack = FakeStack(sick={"db-2"}, drained=drained)
    with pytest.raises(OperationError, match="db-2 is away"):
        stack.patch()
    assert stack.pending == {*NAMES}


@pytest.mark.parametrize("docker", [("29.1.3", "29.2.1"), ("27.5.1", "28.2.2")])
def test_docker_is_not_upgraded_across_a_change_of_its_ipsec_keys(docker: tuple[str, str]) -> None:
    stack = FakeStack(docker=docker)
    with pytest.raises(OperationError, match=f"db-1 from {docker[0]} to {docker[1]}"):
        stack.patch(encrypted=True)
    assert len(stack.order) == 0


@pytest.mark.parametrize(
    ("docker", "encrypted"),
    [(("29.1.3", "29.2.1"), False), (("28.2.2", "29.1.3"), True), (("26.1.5+dfsg1", "28.5.2"), True)],
)
def test_docker_is_upgraded_if_no_ipsec_key_in_use_changes(docker: tuple[str, str], encrypted: bool) -> None:
    stack = FakeStack(docker=docker)
    stack.patch(encrypted=encrypted)
    assert len(stack.order) == 3


def test_an_outage_has_to_be_accepted() -> None:
    stack, needed = FakeStack(), {"db-1": ["the swarm"], "db-2": [], "db-3": []}
    with pytest.raises(OperationError, match=r"the swarm without db-1.*--allow-downtime"):
        stack.patch(fragile=needed)
    assert stack.order == []
    stack.patch(fragile=needed, allow_downtime=True)
    assert stack.pending == set()


@pytest.mark.parametrize(
    ("members", "managers", "etcd", "lost"),
    [(3, 3, 3, []), (2, 3, 0, []), (1, 3, 0, ["the database"]), (3, 1, 2, ["the swarm", "etcd"])],
)
def test_which_services_lose_their_quorum_without_a_server(
    members: int, managers: int, etcd: int, lost: list[str]
) -> None:
    login = {"address": "192.0.2.1", "hostKey": "ssh-ed25519 AAAA"}
    hosts = [{**login, "hostname": name, "member": name * (n < members)} for n, name in enumerate(NAMES)]
    outputs = {
        "access": {"keyFile": "key", "hosts": hosts},
        "swarm": {"managers": list(NAMES[:managers])},
        "etcd": {"members": [{"server": name} for name in NAMES[:etcd]]},
    }
    found = fragile(cast("Outputs", outputs))
    assert (found["db-1"], found["db-3"]) == (lost, [])


def test_an_accepted_outage_does_not_delete_the_only_copy(monkeypatch: pytest.MonkeyPatch) -> None:
    stack, copies = FakeStack(), [ephemeral_database(["db-1"])]
    with pytest.raises(OperationError, match="draining db-1 could delete the ephemeral database"):
        stack.patch(volatile=copies, allow_downtime=True)
    assert stack.order == []
    monkeypatch.setenv("GALERA_SWARM_RESTART", "anyway")
    stack.patch(volatile=copies)
    assert stack.pending == set()
