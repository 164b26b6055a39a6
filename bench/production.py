"""The production profile: the example's configuration, and data sets that are generated once and kept.

The example is the SoftLayer template that ships with the project. `Members` runs numbered members as plain
containers. NOTES is the directory of a member's own state files in its volume.
"""

import shutil
import subprocess
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from galera_swarm.settings import sizing, stack_file
from galera_swarm.settings.model import StackConfig
from tests.e2e.galera_service.default_cluster import default_members
from tests.e2e.galera_service.members import NOTES, Members, docker
from tests.e2e.galera_service.random_sql import rows
from tests.e2e.stack import dev_config
from tests.production_example import ON_SOFTLAYER

CACHE = Path("/var/tmp/galera-swarm-bench")  # noqa: S108 -- /tmp may be in memory
UNREPLICATED = "SET wsrep_on = OFF, sql_log_bin = OFF, unique_checks = OFF, foreign_key_checks = OFF"
#: The tables that hold a data set's rows. A row has 2 KiB, which compress to half.
ROW_TABLES, ROW_COLUMNS = 4, "(id BIGINT PRIMARY KEY, word VARCHAR(2048)) CHARSET ascii"
_NOT_DURABLE = "innodb_flush_log_at_trx_commit=0\ninnodb_doublewrite=OFF\ndebug_no_sync\n"


def example() -> dict[str, Any]:
    """Return the example in the sandbox, without monitoring, OS updates and protection from `down`."""
    config = stack_file.read(ON_SOFTLAYER) | {key: dev_config()[key] for key in ("cloud", "host", "network")}
    config["servers"] |= {"protect": False, "spread": False, "domain": dev_config()["servers"]["domain"]}
    del config["monitoring"]
    config["loadBalancer"] = {"enabled": True}  # today's default, but not that of the releases
    del config["database"]["slowLog"], config["database"]["users"][0]["requireTls"]  # as always measured
    return config


def require_disk(gib: float) -> None:
    free = shutil.disk_usage(CACHE.parent).free / 2**30
    assert free >= gib, f"this needs {gib:.0f} GiB of disk, and {free:.0f} GiB are free"


@dataclass(frozen=True)
class Data:
    """The size of the database `bench`: a number of MiB of rows, or a number of tables with 20 columns and
    one row.
    """

    count: int
    unit: str

    def __str__(self) -> str:
        return f"{self.count} {self.unit}"

    @property
    def gib(self) -> float:
        """Return an estimate of its size on disk."""
        return self.count / (850 if self.unit == "MiB" else 14_000)

    def directory(self) -> Path:
        """Return the volume of a single, stopped member that has this data."""
        place = CACHE / f"{example()['database']['image']}-{self.count}-{self.unit}"
        if not place.exists():
            require_disk(2 * self.gib + 1)
            with plain_members(f"{_NOT_DURABLE}innodb_buffer_pool_size=512M\n") as members:
                members.bootstrap(1)
                members.sql(1, "CREATE DATABASE bench")
                with ThreadPoolExecutor() as pool:
                    list(pool.map(partial(self._load, members), range(ROW_TABLES)))
                members.stop(1)
                _copy(_volume(members, 1), members.scratch / "data")
                (members.scratch / "data").rename(place)
        return place

    def _load(self, members: Members, part: int) -> None:
        columns = ", ".join(f"c{n} {('INT', 'VARCHAR(40)', 'DATETIME')[n % 3]}" for n in range(19))
        with members.connection(1, 3600) as session:
            rows(session, UNREPLICATED)
            if self.unit == "MiB":
                numbers = f"bench.seq_1_to_{self.count * 512 // ROW_TABLES}"
                content = f"SELECT seq AS id, HEX(RANDOM_BYTES(1024)) AS word FROM {numbers}"  # noqa: S608
                rows(session, f"CREATE TABLE bench.t{part} {ROW_COLUMNS} {content}")
            else:
                for n in range(part, self.count, ROW_TABLES):
                    rows(session, f"CREATE TABLE bench.t{n} (id INT PRIMARY KEY, {columns}) SELECT 1 AS id")


def plain_members(options: str = "", settings: Sequence[str] = ()) -> AbstractContextManager[Members]:
    """Return default members that are ready for backups. None runs yet."""
    config = StackConfig.model_validate(example(), strict=False)
    CACHE.mkdir(mode=0o700, exist_ok=True)
    my_cnf = options + config.backup.server_options("")
    return default_members(config.database, settings=settings, my_cnf=my_cnf, room=CACHE)


@contextmanager
def seeded(data: Data, *numbers: int) -> Iterator[Members]:
    """Yield members with the example's derived sizes, each on a copy of the data."""
    sizes = sizing.environment(StackConfig.model_validate(example(), strict=False))
    pool = f"innodb_buffer_pool_size={sizes['GALERA_BUFFER_POOL_MB']}M\n"
    with plain_members(pool, [*map("=".join, sizes.items())]) as members:
        for n in numbers:
            _copy(data.directory(), _volume(members, n))
            members.in_volume(n, f"rm -r /var/lib/mysql/galera.cache {NOTES if n > 1 else ''}; sync")
            members.start(n)
            members.synced(n, size=n)
        yield members


def _volume(members: Members, n: int) -> Path:
    members.started.add(n)  # so that it is removed
    return Path(
        docker("volume", "inspect", "-f", "{{.Mountpoint}}", docker("volume", "create", members.name(n)))
    )


def _copy(source: Path, target: Path) -> None:
    subprocess.run(["cp", "-aT", source, target], check=True)
