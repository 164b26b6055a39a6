"""The driver's docker commands, recorded by a fake."""

import io
import tarfile
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.sandbox.api.driver import PowerAction
from galera_swarm.sandbox.nodes import docker_driver
from galera_swarm.sandbox.nodes.disks import AttachedDisk, Disks
from galera_swarm.sandbox.nodes.docker_driver import DockerDriver
from galera_swarm.sandbox.nodes.errors import DockerError, HostError
from galera_swarm.sandbox.nodes.guest import GuestProfile
from galera_swarm.sandbox.nodes.layout import Layout
from tests.unit.sandbox_nodes.fakes import FakeDocker
from tests.unit.sandbox_nodes.specs import spec


@pytest.fixture
def driver(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> DockerDriver:
    monkeypatch.setattr(docker_driver, "_await_ssh", lambda spec: None)
    monkeypatch.setattr(Disks, "attach", lambda self, guest_id: [AttachedDisk("xvdc", 7, guest_id)])
    return DockerDriver(Layout(tmp_path), GuestProfile(), lambda code: f"{code}:1".lower(), FakeDocker())


def fake(driver: DockerDriver) -> FakeDocker:
    assert isinstance(driver.docker, FakeDocker)
    return driver.docker


def put(driver: DockerDriver, state: str) -> None:
    record: dict[str, Any] = {"State": {"Status": state}}
    fake(driver).records[("container", driver.layout.container(7))] = record
    fake(driver).answers["ps"] = (0, f"7 {state}\n", "")


def verbs(driver: DockerDriver) -> list[str]:
    return [command[0] for command in fake(driver).commands if command[1:2] != ["inspect"]]


def test_a_new_server_is_made_connected_filled_and_started_in_this_order(driver: DockerDriver) -> None:
    driver.create(spec(disks_gb=(25, 10)))
    assert verbs(driver) == ["create", "network", "cp", "cp", "start"]
    assert driver._disks.file(7, "xvdc").exists()


@pytest.mark.parametrize("code", ["DEBIAN_12_64", "DEBIAN_13_64"])
def test_a_server_is_made_of_the_system_that_was_ordered(driver: DockerDriver, code: str) -> None:
    driver.create(spec(os_code=code))
    driver.reload(spec(os_code=code))
    assert [command[-1] for command in fake(driver).called("create")] == [f"{code.lower()}:1"] * 2


def test_a_server_without_public_address_is_on_one_network(driver: DockerDriver) -> None:
    driver.create(spec(public_ip=None))
    assert verbs(driver) == ["create", "cp", "cp", "start"]


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        ("running", []),
        ("exited", ["cp", "start"]),
        ("created", ["rm", "create", "network", "cp", "cp", "start"]),
    ],
)
def test_creating_again_does_only_what_is_missing(
    driver: DockerDriver, state: str, expected: list[str]
) -> None:
    put(driver, state)
    driver.create(spec())
    assert verbs(driver) == expected


def test_destroying_takes_container_volume_disks_and_mark(driver: DockerDriver) -> None:
    put(driver, "running")
    driver._disks.ensure(7, "xvdc", 1)
    driver.power(7, "off")
    driver.destroy(7)
    assert fake(driver).called("rm", "--force", "--volumes")
    assert not driver._disks.files(7)
    assert list(driver.layout.halted.iterdir()) == []


def test_destroying_what_is_not_there_is_a_success(driver: DockerDriver) -> None:
    driver.destroy(7)
    assert verbs(driver) == []


@pytest.mark.parametrize(
    ("state", "action", "expected"),
    [
        ("running", "on", []),
        ("exited", "on", ["cp", "start"]),
        ("paused", "on", ["unpause"]),
        ("running", "off", ["kill", "wait"]),
        ("exited", "off", []),
        ("running", "off-soft", ["stop"]),
        ("running", "pause", ["pause"]),
        ("exited", "pause", []),
        ("paused", "resume", ["unpause"]),
        ("running", "resume", []),
    ],
)
def test_power_actions_do_what_the_state_needs(
    driver: DockerDriver, state: str, action: PowerAction, expected: list[str]
) -> None:
    put(driver, state)
    driver.power(7, action)
    assert verbs(driver) == expected


def test_power_of_an_unknown_server_is_refused(driver: DockerDriver) -> None:
    with pytest.raises(HostError, match="Server 7 has no container"):
        driver.power(7, "on")


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        ("running", "RUNNING"),
        ("paused", "PAUSED"),
        ("exited", "HALTED"),
        ("created", "HALTED"),
        ("dead", "HALTED"),
    ],
)
def test_states_have_the_clouds_names(driver: DockerDriver, state: str, expected: str) -> None:
    put(driver, state)
    assert driver.power_state(7) == expected
    assert driver.power_state(8) == "HALTED"


def test_a_listing_queries_docker_once(driver: DockerDriver) -> None:
    put(driver, "running")
    for guest_id in range(20):
        driver.power_state(guest_id)
    assert verbs(driver) == ["ps"]


def test_recovery_starts_crashed_servers_but_not_powered_off_ones(driver: DockerDriver) -> None:
    put(driver, "running")
    driver.power(7, "off")
    fake(driver).answers["ps"] = (0, "7 exited\n8 exited\n9 running\n10 created\n11 paused\n12 dead\n", "")
    assert driver.recover() == [8, 12]
    assert len(fake(driver).called("start")) == 2


def test_reloading_keeps_the_further_disks(driver: DockerDriver) -> None:
    put(driver, "running")
    driver._disks.ensure(7, "xvdc", 1)
    before = driver._disks.file(7, "xvdc").stat().st_ino
    driver.reload(spec(disks_gb=(25, 1)))
    assert verbs(driver)[0] == "rm"
    assert driver._disks.file(7, "xvdc").stat().st_ino == before


def test_a_disk_is_added_to_a_running_server_at_once(driver: DockerDriver) -> None:
    put(driver, "running")
    driver.add_disk(7, "/dev/xvdc", 5)
    (command,) = fake(driver).called("exec")
    assert command[-1] == "[ -b /dev/xvdc ] || mknod -m 0660 /dev/xvdc b 7 7"


def test_a_disk_is_added_to_a_halted_server_for_its_next_start(driver: DockerDriver) -> None:
    put(driver, "exited")
    driver.add_disk(7, "/dev/xvdc", 5)
    assert verbs(driver) == []
    assert driver._disks.file(7, "xvdc").exists()


def test_a_disk_of_another_size_is_replaced_while_the_server_is_down(driver: DockerDriver) -> None:
    put(driver, "running")
    driver._disks.ensure(7, "xvdc", 5)
    with driver._disks.file(7, "xvdc").open("r+b") as stream:
        stream.write(b"rows")
    driver.add_disk(7, "/dev/xvdc", 6)
    assert verbs(driver)[0] == "stop"
    assert driver._disks.file(7, "xvdc").stat().st_size == 6 * 1024**3
    assert driver._disks.file(7, "xvdc").open("rb").read(4) == bytes(4)


@pytest.mark.parametrize(
    ("state", "up", "expected"),
    [
        ("running", False, [["link", "set", "eth1", "down"]]),
        ("running", True, [["link", "set", "eth1", "up"], ["route", "replace", "default", "via"]]),
        ("exited", False, []),
    ],
)
def test_a_port_is_switched_now_and_for_later_starts(
    driver: DockerDriver, state: str, up: bool, expected: list[list[str]]
) -> None:
    put(driver, state)
    driver.switch_port(7, public=True, up=up)
    assert [command[3:7] for command in fake(driver).called("exec")] == expected
    handed = fake(driver).inputs[0]
    assert handed is not None
    with tarfile.open(fileobj=io.BytesIO(handed)) as tar:
        assert tar.getmember("etc/sandbox/off-eth1").size == (0 if up else 4)


def test_the_rescue_flag_is_copied_in_before_the_server_restarts(driver: DockerDriver) -> None:
    put(driver, "running")
    driver.power(7, "rescue")
    assert verbs(driver)[:3] == ["kill", "wait", "cp"]
    assert any(b"etc/sandbox/rescue" in (each or b"") for each in fake(driver).inputs)


def test_an_image_is_made_while_the_server_is_down(driver: DockerDriver) -> None:
    put(driver, "running")
    driver._disks.ensure(7, "xvdc", 1)
    with driver._disks.file(7, "xvdc").open("r+b") as stream:
        stream.write(b"rows")
    driver.capture(7, 3, ("/dev/xvdc",))
    assert verbs(driver) == ["stop", "commit", "cp", "start"]
    driver.create(spec(guest_id=8, disks_gb=(25, 2), image_id=3))
    (made,) = fake(driver).called("create")
    assert made[-1] == driver.layout.image(3)
    assert driver._disks.file(8, "xvdc").open("rb").read(4) == b"rows"
    assert driver._disks.file(8, "xvdc").stat().st_size == 2 * 1024**3
    driver.drop_image(3)
    assert driver._disks.file(8, "xvdc").exists()
    assert not driver._disks.captured(3, "xvdc").exists()


def test_a_server_that_was_off_stays_off_when_it_is_captured(driver: DockerDriver) -> None:
    put(driver, "running")
    driver.power(7, "off")
    driver.capture(7, 3, ())
    assert "start" not in verbs(driver)


def test_dockers_error_names_the_server(driver: DockerDriver) -> None:
    fake(driver).answers["create"] = (
        1,
        "",
        "Error response from daemon: Address already in use\nSee 'docker create'.",
    )
    with pytest.raises(DockerError, match=r"Cannot make server 7 \(db-1\): Address already in use"):
        driver.create(spec())
