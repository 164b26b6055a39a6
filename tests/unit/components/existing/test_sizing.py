"""Members are sized by what was measured, and a stack that runs with fixed sizes keeps them."""

from base64 import b64decode
from pathlib import Path
from typing import Any

import pytest

from components.preflight import survey_existing
from tests.unit.components.existing.fake_servers import FakeServers, listed
from tests.unit.components.existing.project import EXISTING, Project
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.stacks import CONFIG, SERVICE, TRIED, touched
from tests.unit.settings.config import sound

ALL = listed(1, 2, 3)
LONG_IDLE = "[mysqld]\nwait_timeout = 86400\n"
SERVICES: dict[str, Any] = {"loadBalancer": {"enabled": True}, "backup": {"enabled": True}}


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Project:
    made = Project(tmp_path, FakeServers().answer(monkeypatch))
    measure(made, memory=8000, cores=4)
    return made


def measure(project: Project, **facts: int) -> None:
    for entry in ALL:
        project.servers[entry["host"]].facts |= {"disk-size": 100_000, **facts}


def environment(engine: FakeEngine) -> dict[str, str]:
    return dict(engine[SERVICE, "galera-1"].plain["taskSpec"]["containerSpec"]["env"])


def doctor(project: Project, **database: Any) -> list[str]:
    assert project.last
    records = {resource.name: resource.plain["record"] for resource in project.last.of_type(EXISTING)}
    settings = sound({"servers": {"existing": ALL}, "database": database}, records=records)
    found = survey_existing(settings, settings.config.servers.existing or (), diagnose=lambda _: [])
    return [
        str(finding) for finding in found.findings if "size:" in str(finding) and finding.server == "db-1"
    ]


def balancer(engine: FakeEngine) -> str:
    texts = [b64decode(config.plain["data"]).decode() for config in engine.of_type(CONFIG)]
    return next(text for text in texts if "listen writer" in text)


def test_a_new_stack_is_sized_and_follows_growth(project: Project) -> None:
    engine = project.up(ALL, database={"myCnf": LONG_IDLE}, **SERVICES)
    assert environment(engine).items() >= {"GALERA_REDO_LOG_MB": "2048", "GALERA_APPLIERS": "8"}.items()
    assert "timeout client 24h\n    timeout server 24h" in balancer(engine)
    assert not [
        name for name in engine.of_type(TRIED)[0].plain["settings"] if "REDO" in name or "GCACHE" in name
    ]
    measure(project, memory=8100)
    assert doctor(project) == []
    measure(project, memory=16000, cores=8)
    assert "16000 MB of memory instead of 8000 and 8 cores instead of 4" in doctor(project)[0]
    grown = environment(project.up(ALL, database={"myCnf": LONG_IDLE}, **SERVICES))
    assert (grown["GALERA_BUFFER_POOL_MB"], grown["GALERA_APPLIERS"]) == ("7936", "16")
    assert doctor(project) == []
    measure(project, memory=8000)
    assert environment(project.up(ALL, **SERVICES))["GALERA_BUFFER_POOL_MB"] == "3968"


def test_a_stack_with_fixed_sizes_keeps_them_until_configured(project: Project) -> None:
    earlier = {"autoSize": False, "failureDetection": "fast", "myCnf": LONG_IDLE}
    before = project.up(ALL, database=earlier, **SERVICES)
    sizes = {name: value for name, value in environment(before).items() if value.isdigit() and int(value) > 1}
    assert sizes == {"GALERA_BUFFER_POOL_MB": "3968", "GALERA_MAX_CONNECTIONS": "151"}
    assert "timeout client 8h" in balancer(before)
    assert not {"cores", "diskMb"} & set(before.of_type(EXISTING)[0].plain["record"])
    measure(project, memory=16000)
    assert "set database.autoSize to true" in doctor(project, autoSize=False)[0]
    del earlier["autoSize"]
    assert touched(project.up(ALL, database=earlier, **SERVICES)) == {}
    adopted = environment(project.up(ALL, database={"autoSize": True}, **SERVICES))
    assert (adopted["GALERA_BUFFER_POOL_MB"], adopted["GALERA_APPLIERS"]) == ("7936", "8")
    assert touched(project.up(ALL, **SERVICES)) == {}


def test_a_disk_without_room_for_the_derived_files_is_refused(project: Project) -> None:
    measure(project, free=8000)
    settings = sound({"servers": {"existing": ALL}})
    problems = survey_existing(settings, settings.config.servers.existing or ()).problems
    assert "the redo log and gcache would take 6144 MB" in str(problems[0])


def test_enabling_auto_size_on_such_a_disk_is_refused(project: Project) -> None:
    project.up(ALL, database={"autoSize": False})
    measure(project, free=2000)
    assert touched(project.up(ALL)) == {}
    with pytest.raises(Exception, match="would take 5792 MB"):
        project.up(ALL, database={"autoSize": True})


def test_tolerance_reaches_members_and_load_balancers_with_the_users_options(project: Project) -> None:
    database = {"myCnf": "[mysqld]\nwsrep_provider_options=gcs.fc_limit=64\n"}
    engine = project.up(ALL, database=database, **SERVICES)
    options = environment(engine)["GALERA_PROVIDER_OPTIONS"].split(";")
    assert {"evs.suspect_timeout=PT5S", "gcs.fc_limit=64"} <= set(options)
    assert environment(engine)["GALERA_EXTRA_SILENCE_SECONDS"] == "4"
    assert "fastinter 1s fall 4" in balancer(engine)


def test_running_members_with_fast_detection_become_tolerant_unless_it_is_chosen(project: Project) -> None:
    fast = project.up(ALL, database={"failureDetection": "fast"}, **SERVICES)
    assert "GALERA_PROVIDER_OPTIONS" not in environment(fast)
    assert "fastinter 250ms fall 2" in balancer(fast)
    tolerant = project.up(ALL, **SERVICES)
    assert "evs.suspect_timeout=PT5S" in environment(tolerant).get("GALERA_PROVIDER_OPTIONS", "")
    assert "fastinter 1s fall 4" in balancer(tolerant)
    assert touched(project.up(ALL, database={"failureDetection": "tolerant"}, **SERVICES)) == {}
