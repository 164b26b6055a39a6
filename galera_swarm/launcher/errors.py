"""The error of the installed `galera-swarm` command, which prints it without a traceback."""


class CommandError(Exception):
    """A command failed. `remedy` is a command line that fixes the problem, if there is one."""

    def __init__(self, problem: str, remedy: str | None = None) -> None:
        super().__init__(problem if remedy is None else f"{problem}\n  to fix it:  {remedy}")
        self.remedy = remedy
