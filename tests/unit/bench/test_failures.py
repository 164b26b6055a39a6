"""Loading data into a stack, on a fake cluster."""

from types import SimpleNamespace

import pytest

from bench import failures
from bench.failures import Deployed
from bench.production import Data


def test_nothing_compares_the_members_while_they_get_their_data(monkeypatch: pytest.MonkeyPatch) -> None:
    done: list[str] = []
    fake_cluster = SimpleNamespace(members=["first", "second"], on=lambda _, command: done.append(command))
    monkeypatch.setattr(failures.Cluster, "of", lambda _: fake_cluster)
    monkeypatch.setattr(Deployed, "await_quiet", lambda _: None)
    monkeypatch.setattr(Deployed, "_import", lambda _, member, __: done.append(member))

    Deployed("today", {"loadBalancer": {"writer": []}}).load(Data(1, "MiB"))

    scale = "docker service scale cluster-checks="
    assert done == [f"{scale}0", "first", "second", f"{scale}1"]
