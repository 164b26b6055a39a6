"""A fake swarm manager, for tests that parse the output of one command."""

from providers.ssh import Completed, Session


class FakeManager(Session):
    """Returns the same result for every command."""

    def __init__(self, stdout: str, exit_status: int = 0, stderr: str = "") -> None:
        self.name = "10.140.0.1"
        self.commands: list[str] = []
        self._answer = Completed(exit_status=exit_status, stdout=stdout, stderr=stderr)

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        self.commands.append(command)
        return self._answer
