"""Tests what a stop requires is stored beside its message, and is also known for a stop by release 0.4.0."""

import json
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.replication.replication_agent import commands
from galera_swarm.services.replication.replication_agent.errors import ReplicationError
from galera_swarm.services.replication.replication_agent.stored import decode, remedy


def test_single_tables_are_refused_whatever_the_message_says(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(commands, "Replica", MagicMock())
    why = "Copy everything, and do not run `galera-swarm recopy --table shop.t`"
    call = MagicMock(state=MagicMock(phase="following"))
    call.control.take().stored = {"stopped": why, "remedy": {"of": why, "tables": [], "is_limited": False}}
    with pytest.raises(ReplicationError, match="single tables are not enough"):
        commands._recopy_tables(call)


@pytest.mark.parametrize("earlier", [{}, {"remedy": '{"of": "x", "tables": ["a.b"], "is_limited": true}'}])
@pytest.mark.parametrize(
    ("options", "tables", "is_limited"),
    [
        ("", [], False),
        (" --differing", [], True),
        (" --table shop.a --table 'shop.b `c'", ["shop.a", "shop.b `c"], True),
    ],
)
def test_a_stop_by_an_older_agent(
    earlier: dict[str, str], options: str, tables: list[str], is_limited: bool
) -> None:
    why = f"it's not exact: DROP TABLE `t`. Run `galera-swarm recopy{options}`"
    rows = {"phase": "following", "former 0-1-2": "", "stopped": json.dumps(why), **earlier}
    assert remedy(decode(rows)) == {"of": why, "tables": tables, "is_limited": is_limited}
    assert remedy(decode({**rows, "stopped": "null"})) is None
