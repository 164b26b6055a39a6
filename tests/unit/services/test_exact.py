"""A copied table is created in the cluster's time zone, with the times that it had in UTC."""

import re
from datetime import datetime, timedelta

import pytest

from galera_swarm.services.agent_common.exact import in_cluster_zone

REPEATED = "2020-10-25 01:30:00"


def fake_server(statement: str) -> list[str]:
    if found := re.search(r"QUOTE\(CONVERT_TZ\('(.*)', '\+00:00', '\+02:00'\)\)", statement):
        if found[1] == REPEATED:
            return [""]
        return [f"'{datetime.fromisoformat(found[1]) + timedelta(hours=2)}'"]
    return ["'+02:00'"]


@pytest.mark.parametrize(
    ("line", "hour"),
    [
        ("  `a` timestamp NULL DEFAULT '2020-01-01 {}:00:00',", 12),
        ("  `a``b` timestamp(6) NOT NULL INVISIBLE DEFAULT '2020-01-01 {}:00:00.500000' COMMENT 'x',", 12),
        (" PARTITION BY SYSTEM_TIME INTERVAL 1 DAY STARTS TIMESTAMP'2020-01-01 {}:00:00'", 12),
        ("  `a` datetime DEFAULT '2020-01-01 {}:00:00',", 10),
        ("  `a` timestamp NOT NULL DEFAULT '0000-00-00 {}:00:00',", 10),
        ("  `a` timestamp NULL DEFAULT NULL COMMENT ' DEFAULT ''2020-01-01 {}:00:00''',", 10),
    ],
)
def test_only_times_that_depend_on_the_zone_are_converted(line: str, hour: int) -> None:
    created = in_cluster_zone(f"CREATE TABLE t (\n{line.format(10)}\n", fake_server, "x = 1")
    assert created == f"SET STATEMENT time_zone = '+02:00', x = 1 FOR CREATE TABLE t (\n{line.format(hour)}\n"


def test_a_time_that_the_clusters_zone_cannot_name_is_set_in_utc() -> None:
    table = f"CREATE TABLE t (\n  `a` timestamp NULL DEFAULT '{REPEATED}'\n)"
    assert in_cluster_zone(table, fake_server) == f"SET STATEMENT time_zone = '+00:00' FOR {table}"
