"""A member that can start no process."""

import threading

from galera_swarm.services.supervisor.tasks import ProcessLimit
from tests.unit.services.supervisor.fakes import FakeMember


def test_only_a_lasting_shortage_is_reported(tmp_path, monkeypatch):
    files, reported = FakeMember(tmp_path).files, []
    limit, start = ProcessLimit(files), threading.Thread.start

    def refuse(_thread):
        raise RuntimeError

    for outcome in [*[refuse] * 14, start, *[refuse] * 15, start]:
        monkeypatch.setattr(threading.Thread, "start", outcome)
        limit.probe()
        reported.append(files.has("lacks_processes"))
    assert reported == [False] * 29 + [True, False]
