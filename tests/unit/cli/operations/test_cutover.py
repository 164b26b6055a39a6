"""Tests what the replication commands find out before they act or report, with fake agents and members."""

from unittest.mock import MagicMock

import pytest

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.replication import cutover


def open_cluster(
    monkeypatch: pytest.MonkeyPatch, facts: dict[str, str], last: str, first: str = "0", writers: str = "all"
) -> int:
    """Open a cluster of two members, which then report `first` and `last` as their `read_only`."""
    members = [MagicMock(read_only=value) for value in (first, last)]
    monkeypatch.setattr(cutover, "members_of", lambda _: members)
    monkeypatch.setattr(cutover, "query_all", lambda _: [MagicMock(serves=True, facts=facts)] * 2)
    monkeypatch.setattr(cutover, "_run", lambda member, _: MagicMock(ok=True, stdout=f"{member.read_only}\n"))
    monkeypatch.setattr(cutover, "_OPEN_SECONDS", 0)
    return cutover._make_writable({"database": {"writers": writers}, "loadBalancer": {}}, lambda _: True)


@pytest.mark.parametrize("facts", [{}, {"read_only": "yes"}])
@pytest.mark.parametrize("last", ["0", "OFF"])
def test_opening_a_cluster_is_read_back_from_each_member(monkeypatch, capsys, facts, last) -> None:
    assert open_cluster(monkeypatch, facts, last) == 0
    assert "accepts writes" in capsys.readouterr().out


@pytest.mark.parametrize("facts", [{}, {"read_only": "yes"}])
@pytest.mark.parametrize("last", ["1", ""])
def test_opening_a_cluster_fails_if_a_member_does_not_confirm(monkeypatch, capsys, facts, last) -> None:
    with pytest.raises(OperationError, match="has not confirmed"):
        open_cluster(monkeypatch, facts, last)
    assert "accepts writes" not in capsys.readouterr().out


@pytest.mark.parametrize(("first", "last"), [("0", "1"), ("ON", "OFF")])
def test_with_one_writer_only_that_member_opens(monkeypatch, first, last) -> None:
    assert open_cluster(monkeypatch, {"read_only": "yes"}, last, first, "one") == 0


def test_a_cluster_without_a_writer_has_not_opened(monkeypatch) -> None:
    with pytest.raises(OperationError, match="the writer has not confirmed"):
        open_cluster(monkeypatch, {"read_only": "yes"}, "1", "1", "one")
