"""Members that verify each other's certificates: a CA rotation, and certificates that have expired."""

import functools
import time
from pathlib import Path

import pytest

from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.members import Ledger, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

ALL = (1, 2, 3)
IMAGES = ["mariadb:10.11", "mariadb:11.8"]


class Laid:
    """A directory with certificates for each member, as each server has its own."""

    def __init__(self, members: Members, place: Path) -> None:
        self.members, self.place = members, place
        members.settings = ["GALERA_TLS_CLIENTS=optional", "GALERA_TLS_MEMBERS=required"]
        for n in ALL:
            (place / str(n)).mkdir()

    def __call__(self, shown: Authority, trusted: str, *numbers: int, days: int = 100) -> None:
        for n in numbers or ALL:
            shown.directory = self.place / str(n)
            shown.put("members-authority.pem", trusted)
            shown.lay("clients.pem", days=days)
            shown.lay("members.pem", days=days)

    def start(self, n: int, permit: str = "") -> None:
        self.members.mounts = [f"{self.place / str(n)}:/etc/galera-swarm/tls:ro"]
        self.members.start(n, permit=permit)

    def bootstrap(self) -> None:
        self.start(1, permit="permit-1")
        self.members.synced(1)
        for n in (2, 3):
            self.start(n)
            self.members.synced(n, size=n)

    def taken_up(self, *numbers: int) -> None:
        for n in numbers or ALL:
            eventually(f"galera-{n} has them", functools.partial(self._is_taken_up, n))

    def _is_taken_up(self, n: int) -> bool:
        """Return whether the member's copies are as new as the originals, and no reload is pending."""
        script = "cd /etc/galera-swarm/tls && for one in *; do [[ ! $one -nt $copies/$one ]] || exit 1; done"
        found = self.members.inside(n, f"copies=/dev/shm/galera-swarm/tls; {script}; echo same", check=False)
        return found == "same"


@pytest.fixture
def laid(members: Members, tmp_path: Path) -> Laid:
    place = tmp_path / "tls"
    place.mkdir()
    return Laid(members, place)


@pytest.mark.parametrize("image", IMAGES)
def test_the_ca_is_rotated_in_three_steps_while_clients_write(
    members: Members, laid: Laid, image: str
) -> None:
    members.image = image
    old, new = Authority(laid.place), Authority(laid.place)
    laid(old, old.certificate)
    laid.bootstrap()
    with Ledger(members, ALL) as ledger:
        began = time.monotonic()
        laid(old, old.certificate + new.certificate)
        laid.taken_up()

        members.kill(3)  # returns mid-rotation, to one member that has rotated and one that has not
        laid(new, new.certificate + old.certificate, 1)
        laid.taken_up(1)
        laid.start(3)
        members.synced(*ALL)
        members.stop(2)
        members.wipe(2)  # returns by SST with the new certificate, from a donor with the old one
        laid(new, new.certificate + old.certificate, 2)
        laid.start(2)
        members.synced(*ALL)
        laid(new, new.certificate + old.certificate, 3)
        laid.taken_up()

        for n in (3, 2, 1):
            members.stop(n)
            laid(new, new.certificate, n)
            laid.start(n)
            members.synced(*ALL)
        print(f"{image}: {ledger.longest_gap(began):.1f} s without a write at most")

        members.stop(3)
        laid(old, old.certificate + new.certificate, 3)
        laid.start(3)
        eventually("it is not let in", lambda: "Could not reach the Primary" in members.evidence(3))
        laid(new, new.certificate, 3)
        members.synced(*ALL)
    ledger.verify(*ALL)


@pytest.mark.parametrize("image", IMAGES)
def test_members_whose_certificates_have_all_expired_reconnect_with_new_ones(
    members: Members, laid: Laid, image: str
) -> None:
    members.image = image
    ours = Authority(laid.place)
    laid(ours, ours.certificate)
    laid.bootstrap()
    ours.certificate = ours.lasting(-1)
    laid(ours, ours.certificate, days=-2)
    laid.taken_up()

    docker("pause", members.name(3))
    members.synced(1, 2)
    docker("unpause", members.name(3))
    eventually("it has no quorum", lambda: members.status(3).get("wsrep_cluster_status") != "Primary")
    laid(ours, ours.lasting(900), 3)
    laid.taken_up(3)  # its own is valid again, but the others' are not
    # If it got in through one of them first, an IST from the other would fail, and Galera would abort it.
    docker("pause", members.name(3))
    laid(ours, ours.lasting(900), 1, 2)
    loaded = "Loaded the new certificates"
    eventually("both reload", lambda: all(members.evidence(n).count(loaded) >= 2 for n in (1, 2)))
    docker("unpause", members.name(3))
    members.synced(*ALL)
    assert docker("inspect", "--format", "{{.RestartCount}}", members.name(3)) == "0"

    laid(ours, ours.certificate, days=-2)
    members.kill(*ALL)
    for n in ALL:
        laid.start(n)
    alone = [functools.partial(members.is_synced, n, 1) for n in ALL]
    eventually("one of them begins, and nobody reaches it", lambda: any(is_alone() for is_alone in alone))
    members.restart_on_failure(*ALL)
    ours.certificate = ours.lasting(900)
    laid(ours, ours.certificate)
    members.synced(*ALL)
