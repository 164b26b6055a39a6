"""Derived sizes and provider options reach the server, and the gcache spares a restarted member an SST."""

from collections.abc import Iterator

import pytest

from components.galera.timeouts import galera_environment
from galera_swarm.settings import provider_options, sizing
from galera_swarm.settings.model import StackConfig
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Ledger, Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

CHOSEN = {
    "cert.log_conflicts": "yes",
    "cert.optimistic_pa": "no",
    "evs.send_window": "16",
    "evs.user_send_window": "8",
    "gcache.keep_pages_size": "64M",
    "gcache.page_size": "64M",
    "gcs.fc_factor": "0.8",
    "gcs.fc_limit": "100",
    "gcs.fc_master_slave": "yes",
    "gcs.fc_single_primary": "yes",
}
MY_CNF = f"""[mysqld]
table_open_cache = 1234
wsrep_provider_options = "{"; ".join(f"{key}={value}" for key, value in CHOSEN.items())}"
"""
#: The buffer pool bounds both files, so that they stay small here.
CONFIG = StackConfig.model_validate({"database": {"bufferPoolMb": 256, "myCnf": MY_CNF}})


@pytest.fixture(scope="module")
def sized(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(image := CONFIG.database.effective_image)
    environment = sizing.environment(CONFIG) | galera_environment(CONFIG.database, wan=False)
    environment |= {"GALERA_APPLIERS": "6", "GALERA_TABLE_DEFINITIONS": "512"}  # as on a larger server
    settings = [f"{name}={value}" for name, value in environment.items()]
    made = Members(tmp_path_factory.mktemp("sized"), image=image, settings=settings)
    (made.scratch / "user.cnf").write_text(MY_CNF)
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        yield members


def test_the_server_has_the_sizes_and_the_users_options_win(sized: Members) -> None:
    asked = "@@innodb_log_file_size, @@wsrep_slave_threads, @@table_definition_cache, @@table_open_cache"
    assert sized.sql(2, f"SELECT {asked}") == ((256 << 20, 6, 512, 1234),)
    ((text,),) = sized.sql(2, "SELECT @@wsrep_provider_options")
    running = dict(option.strip().partition(" = ")[::2] for option in str(text).split(";"))
    assert set(CHOSEN) == set(provider_options.ALLOWED)
    wanted = CHOSEN | {"gcache.size": "512M", "evs.suspect_timeout": "PT5S", "pc.recovery": "false"}
    assert {key: running.get(key) for key in wanted} == wanted


def test_a_member_that_missed_more_than_the_fixed_gcache_rejoins_by_ist_under_load(sized: Members) -> None:
    sized.sql(1, "CREATE DATABASE d")
    sized.sql(1, "CREATE TABLE d.t (id INT PRIMARY KEY, body MEDIUMBLOB)")
    with Ledger(sized, (1,)) as ledger:
        sized.stop(2)
        for number in range(75):
            sized.sql(1, f"INSERT INTO d.t VALUES ({number}, REPEAT('x', 4 << 20))")
        sized.start(2)
        sized.synced(1, 2)
    eventually("the IST is logged", lambda: "IST received" in sized.log(2))
    assert "Proceeding with SST" not in sized.log(2)
    assert sized.sql(2, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT COUNT(*) FROM d.t") == ((75,),)
    ledger.verify(1, 2)
