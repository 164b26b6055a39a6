"""The user's rules: promtool's refusal is reported, and distinguished from a failure of Docker."""

from contextlib import nullcontext
from typing import Any

import pytest

from providers.monitoring import MonitoringError, TriedRulesProvider
from providers.monitoring import tried_rules as module
from providers.ssh import Completed

REFUSAL = '  FAILED:\n5:11: group "x", rule 1, "A": could not parse expression: unexpected end of input\n'
PROPS = {"ssh": {}, "image": "prom/prometheus:v2.53.3", "rules": "groups: []\n"}


class FakeServer:
    """Returns one answer to every command, and records its input."""

    name = "db-2"

    def __init__(self, answer: Completed) -> None:
        self.answer, self.asked = answer, list[str]()

    def run(self, _command: str, *, stdin: str, **_: Any) -> Completed:
        self.asked.append(stdin)
        return self.answer


@pytest.mark.parametrize(
    ("status", "stderr", "words"),
    [
        (0, "", None),
        (1, REFUSAL, 'refuses monitoring.rules: 5:11: group "x", rule 1, "A": could not parse'),
        (125, "docker: no such image\n", "could not be validated .*no such image"),
    ],
)
def test_the_verdict(status: int, stderr: str, words: str | None, monkeypatch: pytest.MonkeyPatch) -> None:
    server = FakeServer(Completed(exit_status=status, stdout="", stderr=stderr))
    monkeypatch.setattr(module, "connect", lambda *_, **__: nullcontext(server))
    monkeypatch.setattr(module.Target, "from_inputs", lambda _: None)
    provider = TriedRulesProvider()
    for act in (lambda: provider.create(PROPS), lambda: provider.update("tried", PROPS, PROPS)):
        with pytest.raises(MonitoringError, match=words) if words else nullcontext():
            act()
    assert server.asked == [PROPS["rules"]] * 2
