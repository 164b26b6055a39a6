"""Members whose volumes are small file systems in memory, so that a test can fill them."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from tests.e2e.galera_service.members import Members, docker

#: Room for a member of a small cluster, mostly its gcache and redo log, and for data that it keeps aside.
MEGABYTES = 768
#: Where an SST does not clear it away.
FILLER = "/var/lib/mysql/lost+found/filler"


@contextmanager
def small_disks(members: Members, numbers: Sequence[int]) -> Iterator[None]:
    """Put the members' volumes on small file systems.

    A further container for each volume keeps it mounted, and so its data, while the member is down.
    """
    try:
        for n in numbers:
            docker(
                *("volume", "create", "--driver", "local", "--opt", "type=tmpfs", "--opt", "device=tmpfs"),
                *("--opt", f"o=size={MEGABYTES}m", members.name(n)),
            )
            docker(
                *("run", "--detach", "--name", f"{members.name(n)}-keeper", "--entrypoint", "sleep"),
                *("--volume", f"{members.name(n)}:/var/lib/mysql", members.image, "infinity"),
            )
        yield
    finally:
        for n in numbers:
            docker("rm", "-f", f"{members.name(n)}-keeper", check=False)


def fill(members: Members, *numbers: int) -> None:
    script = f"mkdir -p $(dirname {FILLER}); for s in 1M 4K 1; do dd if=/dev/zero bs=$s >>{FILLER}; done"
    for n in numbers:
        docker("exec", f"{members.name(n)}-keeper", "bash", "-c", script, check=False)


def leave_free(members: Members, n: int, megabytes: int) -> None:
    free = "$(df -m --output=avail /var/lib/mysql | tail -n 1)"
    script = f"mkdir -p $(dirname {FILLER}); fallocate -l $(({free} - {megabytes}))M {FILLER}"
    docker("exec", f"{members.name(n)}-keeper", "bash", "-c", script)


def make_room(members: Members, *numbers: int) -> None:
    for n in numbers:
        docker("exec", f"{members.name(n)}-keeper", "rm", "-f", FILLER)
